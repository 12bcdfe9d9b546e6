# Each check is one or more sections of .ci/run, which run the same way on any Linux machine.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  check:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: build, sections: "build" }
          - { name: lint, sections: "gofmt,rules,records,vet,troupevet,staticcheck,workflows" }
          - { name: compatibility, sections: "api,msgpack,prometheus,install,upgrade,runbooks" }
          - { name: test, sections: "test,integration,limits" }
          - { name: quick, sections: "modules,tools,quickrace" }
          - { name: race, sections: "racebuild,race" }
          - { name: simulation, sections: "simulation,matrix,kills" }
          - { name: drill, sections: "drill,multinode,failover,backups,saves,overload,game" }
          - { name: scaling, sections: "scaling,aging,discovery" }
          - { name: manual, sections: "manual,openapi,s3" }
          - { name: kafka, sections: "kafka" }
          - { name: cassandra, sections: "cassandra" }
          - { name: platforms, sections: "platforms" }
          - { name: govulncheck, sections: "vulnerabilities" }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # the section api compares with earlier commits
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - run: .ci/run --only ${{ matrix.sections }}

  # The tests of make test SLOW=1, on the other systems that developers use.
  native:
    name: test on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # tests compare stored formats with earlier commits
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      # With CI=true, the tests that need etcd or sqlite3 would fail instead of being skipped.
      - run: CI=false .ci/test library service
        shell: bash

  benchmarks:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - name: compare with the base of the pull request
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
        run: |
          .ci/compare "$BASE" | tee comparison.txt
          { echo '```'; cat comparison.txt; echo '```'; } >>"$GITHUB_STEP_SUMMARY"
