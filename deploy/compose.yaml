# PostgreSQL, three nodes with entities and two endpoints, Prometheus and Grafana, on one
# machine.
# docs/operate/containers.md explains how to start them.
name: artifactstate

x-node: &node
  image: artifactstate:dev
  pull_policy: never
  entrypoint:
    - /artifactstate
    - -seeds=entity-1:2551,entity-2:2551,entity-3:2551
    - -secret=/run/secrets/cluster-secret
    - -stop-budget=55s # stop_grace_period, less a margin of 5 s
    - -dashboard=:8558 # with the metrics
  secrets: [cluster-secret]
  environment:
    GOMEMLIMIT: 576MiB
    PGHOST: postgres
    PGUSER: artifactstate
    PGDATABASE: artifactstate
    PGPASSWORD: artifactstate
    TROUPE_TOKEN: ${TROUPE_TOKEN:?write it into deploy/.env}
  mem_limit: 640m
  restart: on-failure
  stop_grace_period: 60s

x-entity: &entity
  <<: *node
  depends_on:
    postgres: {condition: service_healthy}

x-endpoint: &endpoint
  <<: *node
  # Endpoints stop before the entities that they need.
  depends_on: [entity-1, entity-2, entity-3]

services:
  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: artifactstate
      POSTGRES_DB: artifactstate
      POSTGRES_PASSWORD: artifactstate # the port isn't published
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, --username=artifactstate, --host=127.0.0.1]
      interval: 2s
      retries: 30
  entity-1:
    <<: *entity
    command: [-node=entity, -listen=entity-1:2551, "-data=postgres://"]
  entity-2:
    <<: *entity
    command: [-node=entity, -listen=entity-2:2551, "-data=postgres://"]
  entity-3:
    <<: *entity
    command: [-node=entity, -listen=entity-3:2551, "-data=postgres://"]
  endpoint-1:
    <<: *endpoint
    command: [-node=endpoint, -listen=endpoint-1:2551, "-http=:8082"]
    ports: ["127.0.0.1:8082:8082", "127.0.0.1:8558:8558"]
  endpoint-2:
    <<: *endpoint
    command: [-node=endpoint, -listen=endpoint-2:2551, "-http=:8082"]
    ports: ["127.0.0.1:8083:8082"]
  prometheus:
    image: prom/prometheus:v3.5.0
    command: [--config.file=/etc/prometheus/compose.yaml, --storage.tsdb.path=/prometheus]
    volumes: ["./prometheus:/etc/prometheus:ro", "metrics:/prometheus"]
    ports: ["127.0.0.1:9090:9090"]
  grafana:
    image: grafana/grafana:12.0.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true" # the port is published on this machine only
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana:/etc/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]

secrets:
  cluster-secret:
    file: cluster-secret

volumes:
  data:
  metrics:
