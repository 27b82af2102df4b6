apiVersion: v1
kind: Service
metadata:
  name: {{ include "aggrun.name" . | quote }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
spec:
  clusterIP: None # The Service is headless, because each worker reports its own status.
  publishNotReadyAddresses: true # Keep unready workers reachable, so that their metrics show what is wrong.
  selector: {{- include "aggrun.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 9090, targetPort: http}
