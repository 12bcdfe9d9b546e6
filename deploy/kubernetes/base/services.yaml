apiVersion: v1
kind: Service
metadata:
  name: artifactstate
spec:
  selector:
    app.kubernetes.io/name: artifactstate
  ports:
    - name: http
      port: 80
      targetPort: http
---
# The addresses of all nodes. A node has to be found before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: artifactstate-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: artifactstate
  ports:
    - name: contact
      port: 8558
      targetPort: contact
    - name: tcp-cluster # Istio's sidecars use mutual TLS only for the ports that a Service declares
      port: 2551
      targetPort: cluster
