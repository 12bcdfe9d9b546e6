system:
  askTimeout: 3s
cluster:
  listen: 127.0.0.1:0
  roles: [ledger]
  downing: {keepOldest: {role: ledger}}
  heartbeat:
    acceptablePause: 5s
sharding:
  shards: 64
entityTypes:
  order: {shards: 256}
shop:
  ordersMax: 1000
