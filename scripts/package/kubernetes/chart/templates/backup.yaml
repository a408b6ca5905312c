{{- if .Values.backup.enabled }}
{{- $nodes := list }}
{{- range until (int .Values.replicas) }}
{{- $nodes = append $nodes (printf "https://confman-%d.confman-nodes:7400" (add $.Values.firstId .)) }}
{{- end }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: confman-backup
  labels: {app: confman-backup}
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "confman.claim" .Values.backup.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: confman-backup
  labels: {app: confman-backup}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that hangs would prevent all later ones.
      activeDeadlineSeconds: 21600
      template:
        metadata:
          # With the label of the nodes, the services and the disruption budget would count this pod.
          labels: {app: confman-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- include "confman.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "confman.container" . | nindent 14 }}
              # Old backups, and what killed jobs have left, are deleted only after a new backup is complete.
              command:
                - sh
                - -ec
                - |
                  confman backup "/backups/confman-`date -u +%Y%m%dT%H%M%S`.backup"
                  find /backups -maxdepth 1 -name '*confman-*.backup*' -mtime +{{ .Values.backup.keepDays }} -delete
              env:
                # A key for backups cannot list the nodes.
                - {name: CONFMAN_ADDRESS, value: {{ join "," $nodes | quote -}} }
                - {name: CONFMAN_KEY_FILE, value: /access/key}
                - {name: CONFMAN_CA, value: /access/authority.pem}
                - {name: TMPDIR, value: /backups}
              resources: {{- toYaml .Values.backup.resources | nindent 16 }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: access, mountPath: /access, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: confman-backup}
            - name: access
              secret: {secretName: {{ .Values.backup.secretName }}, defaultMode: 0440}
{{- end }}
