# Nightly backups. The Secret `confman-backup` has a key for backups and the certificate authority.
# Generated from the Helm chart by scripts/package/chart.py.

apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: confman-backup
  labels: {app: confman-backup}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: confman-backup
  labels: {app: confman-backup}
spec:
  schedule: "30 2 * * *"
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
          # They would be variables that begin with CONFMAN_.
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 7400
            runAsGroup: 7400
            fsGroup: 7400
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: confman:0.7.0
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              # Old backups, and what killed jobs have left, are deleted only after a new backup is complete.
              command:
                - sh
                - -ec
                - |
                  confman backup "/backups/confman-`date -u +%Y%m%dT%H%M%S`.backup"
                  find /backups -maxdepth 1 -name '*confman-*.backup*' -mtime +30 -delete
              env:
                # A key for backups cannot list the nodes.
                - {name: CONFMAN_ADDRESS, value: "https://confman-1.confman-nodes:7400,https://confman-2.confman-nodes:7400,https://confman-3.confman-nodes:7400"}
                - {name: CONFMAN_KEY_FILE, value: /access/key}
                - {name: CONFMAN_CA, value: /access/authority.pem}
                - {name: TMPDIR, value: /backups}
              resources:
                requests:
                  cpu: 100m
                  memory: 256Mi
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: access, mountPath: /access, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: confman-backup}
            - name: access
              secret: {secretName: confman-backup, defaultMode: 0440}
# Digest: d8b9d8973725eea0
