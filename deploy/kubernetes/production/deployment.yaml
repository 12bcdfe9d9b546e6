apiVersion: apps/v1
kind: Deployment
metadata:
  name: artifactstate
spec:
  template:
    spec:
      containers:
        - name: artifactstate
          env:
            - name: REQUIRED
              value: "3"
            - name: GOMEMLIMIT # 90 % of limits.memory
              value: 920MiB
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            limits:
              memory: 1Gi
