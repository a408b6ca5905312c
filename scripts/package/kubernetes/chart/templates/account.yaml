{{- if .Values.serviceAccountToken }}
# It needs no role: Kubernetes lets every service account read the keys of the issuer.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: confman
  labels: {app: confman}
{{- end }}
