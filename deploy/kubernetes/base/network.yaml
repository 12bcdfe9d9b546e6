# Only nodes reach the ports between nodes. Everybody reaches HTTP. Istio's ambient mode needs more
# rules; see docs/operate/kubernetes.md.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: artifactstate
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: artifactstate
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: artifactstate
      ports:
        - port: cluster
        - port: contact
