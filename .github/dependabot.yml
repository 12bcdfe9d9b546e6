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
      - /codec/protobuf
      - /examples
      - /internal/tools/release
      - /management/internal/dashboardtest
      - /persistence/*
      - /telemetry/*
    schedule:
      interval: weekly
    groups:
      all:
        patterns: ["*"]
    ignore:
      # v5.4.x allocates without bound on five bytes of input; see go.mod.
      - dependency-name: github.com/vmihailenco/msgpack/v5
        versions: [">=5.4.0"]
