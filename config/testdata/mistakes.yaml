system:
  askTimeout: 5
  slowTurns: 1s
  mailboxBytes: 4MB
  turnMax: -1
  logger: zerolog
  shutdown: {cluster-leave: {timeout: -1s}}
cluster:
  seeds: {a: 1}
  roles: [""]
  acceptablePause: 1s
  heartbeat:
    threshold: -3
    every: -1s
    monitoredBy: 99999999999999999999
    fixed: maybe
  downing: keepAll
  bootstrap:
    required: 2
    probeTimeout: 3s
    token: hunter2
    discovery: {dns: {port: 70000}}
  membership:
    compatibility: never
  remote:
    frameMax: 12
    transport: {tls: {certificate: no.pem}}
management:
  listen: nowhere
  token: {file: no-such-file}
  accepted: [no-rule]
sharding:
  shards: -5
  shards: 5
  name: account
