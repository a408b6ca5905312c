# A pod to restore a backup in. Apply it only while no node runs.
# Generated from the Helm chart by scripts/package/chart.py.

# The StatefulSet uses a claim with this name for its first node.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-confman-1
  labels: {app: confman}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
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
    - name: restore
      image: confman:0.7.0
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      command: [sleep, infinity]
      env:
        - {name: TMPDIR, value: /backups}
      resources:
        limits:
          memory: 2Gi
        requests:
          cpu: 500m
          memory: 1Gi
      volumeMounts:
        - {name: data, mountPath: /var/lib/confman}
        - {name: backups, mountPath: /backups}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-confman-1}
    - name: backups
      persistentVolumeClaim: {claimName: confman-backup}
# Digest: ec3f49c0c4cb7a23
