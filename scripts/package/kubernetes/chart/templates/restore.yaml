{{- if (.Values.restore).enabled }}
# The StatefulSet uses a claim with this name for its first node.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-confman-{{ .Values.firstId }}
  labels: {app: confman}
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "confman.claim" .Values.storage | nindent 2 }}
---
apiVersion: v1
kind: Pod
metadata:
  name: confman-restore
  labels: {app: confman-restore}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  {{- include "confman.pod" . | nindent 2 }}
  containers:
    - name: restore
      {{- include "confman.container" . | nindent 6 }}
      command: [sleep, infinity]
      env:
        - {name: TMPDIR, value: /backups}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/confman}
        - {name: backups, mountPath: /backups}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-confman-{{ .Values.firstId -}} }
    - name: backups
      persistentVolumeClaim: {claimName: confman-backup}
{{- end }}
