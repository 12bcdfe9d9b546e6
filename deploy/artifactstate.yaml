# Settings for the flag -config of examples/artifactstate: a node on a machine of its own.
# docs/operate/configuration.md explains them.
#
#   ADDRESS=10.0.0.1 artifactstate -node entity -data postgres:// -config artifactstate.yaml
cluster:
  listen: "[${ADDRESS}]:2551" # IPv6 needs the brackets, and IPv4 allows them
  seeds: ["10.0.0.1:2551", "10.0.0.2:2551", "10.0.0.3:2551"]
  # Endpoints come and go, so only nodes with entities decide who survives a partition.
  downing:
    keepMajority: {role: entity}
  remote:
    secrets: [{file: /etc/artifactstate/cluster-secret}]
management:
  listen: "[${ADDRESS}]:8558"
  token: {file: /etc/artifactstate/management-token}
