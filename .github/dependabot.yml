version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
  - package-ecosystem: gomod
    directories:
      - /
      - /benchmarks
      - /cluster/internal/kubernetestest
      - /cluster/lease/etcdv3
      - /codec/protobuf
      - /e2e
      - /e2e/s3store
      - /examples
      - /internal/tools/release
      - /httpapi
      - /kafka
      - /management/internal/dashboardtest
      - /management/internal/prometheustest
      - /persistence/*
      - /telemetry/*
    schedule:
      interval: weekly
    groups:
      all:
        patterns: ["*"]
    ignore:
      # make pins updates these.
      - dependency-name: github.com/troupe-go/troupe*
      # The oldest supported version stays required; see docs/decisions/0001-msgpack-version.md.
      - dependency-name: github.com/vmihailenco/msgpack/v5
        versions: [">=5.4.0"]
