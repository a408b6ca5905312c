# Three nodes. The Secret `confman` has node.toml, the secret, the master key and the certificates.
# Generated from the Helm chart by scripts/package/chart.py.

# A cluster of three cannot lose a second node.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: confman
  labels: {app: confman}
spec:
  maxUnavailable: 1
  # A node that is down can always be restarted, for example with a corrected configuration.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: confman}
---
# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: confman
  labels: {app: confman}
spec:
  selector: {app: confman}
  ports:
    - {name: https, port: 7400, targetPort: https}
---
# Gives each node a name, confman-1.confman-nodes. The nodes need the names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: confman-nodes
  labels: {app: confman}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: confman}
  ports:
    - {name: https, port: 7400, targetPort: https}
    - {name: peer, port: 7500, targetPort: peer}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: confman
  labels: {app: confman}
spec:
  serviceName: confman-nodes
  replicas: 3
  # The number of a pod is the id of its node, and ids begin with 1.
  ordinals:
    start: 1
  # A new cluster forms when all nodes run, so none may wait until another one is ready.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update stops a second pod while one is down. Evict the pods: that respects the budget.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: confman}
  template:
    metadata:
      labels: {app: confman}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      # They would be variables that begin with CONFMAN_.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # One node per machine. For a trial on a single machine, remove this.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: confman}
      containers:
        - name: confman
          image: confman:0.7.0
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args: [serve]
          env:
            - name: CONFMAN_NODE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - {name: CONFMAN_CONFIG, value: /etc/confman/node.toml}
            - {name: CONFMAN_DATA_DIR, value: /var/lib/confman}
            - {name: CONFMAN_HTTP_LISTEN, value: "0.0.0.0:7400"}
            - {name: CONFMAN_PEER_LISTEN, value: "0.0.0.0:7500"}
          ports:
            - {name: https, containerPort: 7400}
            - {name: peer, containerPort: 7500}
          readinessProbe:
            httpGet: {path: /health/ready, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /health, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 1Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/confman}
            - {name: configuration, mountPath: /etc/confman, readOnly: true}
      volumes:
        - name: configuration
          secret: {secretName: confman, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
# Digest: 9614463440676719
