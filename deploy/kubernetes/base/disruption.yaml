# When machines are drained, nodes leave one at a time, so a majority always remains.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: artifactstate
spec:
  maxUnavailable: 1
  # Otherwise pods that aren't ready, as during an outage of the database, would block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: artifactstate
