# Every target is one command that you can type yourself. `make` lists them.
.DEFAULT_GOAL := help
.PHONY: soak api pins dist compare help ci full test integration smoke race fresh fuzz lint storms campaign kills transfers limits failover mutants stops refs overload scaling matrix connections drill flaws drills kafka cassandra bench cores cluster docs

# Targets compile with the flags of .ci/run, so they share its compiled packages. Two keep the caller's
# flags: test shares the packages of a plain go run, and dist keeps the binaries' debug information.
CALLERS_GOFLAGS := $(shell go env GOFLAGS)
CALLERS_CGO_ENABLED := $(shell go env CGO_ENABLED)
export GOFLAGS := $(shell . .ci/env && echo "$$GOFLAGS")
export CGO_ENABLED := $(shell . .ci/env && echo "$$CGO_ENABLED")
test dist: export GOFLAGS := $(CALLERS_GOFLAGS)
test: export CGO_ENABLED := $(CALLERS_CGO_ENABLED)

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## /{printf "make %-11s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

ci: ## the quick gate, which every change must pass
	.ci/run

full: ## the quick gate and all slow checks; an interrupted run continues where it stopped
	.ci/run --full

test: ## the library and the SQLite journal with -short (TESTFLAGS=-count=1; SLOW=1 adds their slow tests and the five-process service)
	@.ci/test $(if $(SLOW),library service,short)

integration: ## the library without -short, PostgreSQL, Kafka, etcd, the command, the examples, the rules for the source, and make smoke
	@.ci/test rules records library modules external tools smoke

smoke: ## the short end-to-end tests, and the tests of the benchmarks
	@.ci/test smoke

race: ## the tests of the library and the simulator under the race detector
	.ci/run --only fullrace

fresh: ## new seeds for every simulated scenario (SEEDS=2000)
	.ci/run --only seeds --seeds $(or $(SEEDS),2000)

fuzz: ## every fuzz target for a while (FUZZTIME=60s)
	.ci/fuzz $(or $(FUZZTIME),60s)

lint: ## vet, gofmt, staticcheck, and the rules of internal/tools/lint
	.ci/run --only gofmt,rules,vet,staticcheck

api: ## record the Go API, configuration keys, commands, routes and metrics in api/; what a release has is removed only if api/removed lists it
	go test ./internal/testing/service ./internal/tools/api ./config ./management ./cmd/troupe ./examples/artifactstate -run API -update

pins: ## update what changed modules require of the others; ALL=1 includes unchanged modules; VERSION=v0.11.0 prepares tags
	GOWORK=off go -C internal/tools/release run . pin $(if $(ALL),-all) $(VERSION)

dist: ## write HEAD into dist/: a file GOPROXY, and the troupe binaries with checksums
	GOWORK=off go -C internal/tools/release run . dist

bench: ## every benchmark, with allocations
	go test -run '^$$' -bench . -benchmem work

cores: ## throughput of remote asks and stored commands at 1, 2, 4 and more cores (needs a machine to itself; POSTGRES=URL)
	go run ./benchmarks/cores -postgres "$$POSTGRES"

compare: ## the benchmarks of this commit beside those of another (BASE=origin/main)
	.ci/compare $(or $(BASE),origin/main)

storms: ## every simulated scenario, in more than 100,000 worlds (hours)
	CHAOS_SEEDS=$(or $(SEEDS),50000) SIM_TIMES=750 .ci/run --only simulation,cycles

campaign: ## 60 kills, 60 pauses and 60 partitions of real processes (20 minutes; needs a machine to itself)
	go test -timeout 2h ./e2e/membership -run '^TestCampaign$$' -v -campaign.kills=60 -campaign.pauses=60 -campaign.partitions=60 -campaign.namespaces -campaign.strict

kills: ## kill the processes of a bank 60 times under load, and check every account; the same on PostgreSQL (30 minutes; KILLS=60)
	go test -timeout 2h ./e2e/bank -run '^TestKills' -v -drill.kills $(or $(KILLS),60) -drill.seed $(or $(SEED),0)

transfers: ## kill processes 60 times while accounts transfer money with durable messages, and check every transfer (5 minutes; KILLS=60)
	go test -count=1 -timeout 1h ./e2e/transfers -v -drill.kills $(or $(KILLS),60) -drill.seed $(or $(SEED),0)

limits: ## kill processes 30 times while sagas run with limits and parallel branches, and check every call (5 minutes; KILLS=30)
	go test -count=1 -timeout 1h ./e2e/limits -v -drill.kills $(or $(KILLS),30) -drill.seed $(or $(SEED),0)

failover: ## measure the gap of 60 kills with proof of death, and check that no other fault counts as proof (5 minutes; KILLS=60)
	TROUPE_TEST_LIMITS=1 go test -count=1 -timeout 1h ./e2e/bank -run '^TestProofOfDeath$$' -v -failover.kills $(or $(KILLS),60) -drill.seed $(or $(SEED),0)

mutants: ## plant mistakes in the safety rules, one at a time, and see which the tests catch (MUTANTS=sharding CHECKS=1; FIT=1 only checks their texts)
	nice go run ./internal/tools/mutants $(if $(FIT),-fit) -jobs $(or $(JOBS),2) -cheapest $(or $(CHECKS),0) -run '$(MUTANTS)'

stops: ## stop a hundred HTTP servers under load, update a cluster ten times, and make ten thousand commits of each kind fail (10 minutes)
	go test -timeout 20m ./internal/ops/httpserver -run StopsUnderLoad -v -stops 100
	go test -timeout 20m ./e2e/artifactstate -run 'RollingUpdate|Frozen' -v -updates 10 -freeze 60s
	cd persistence/sqlite && go test -timeout 20m . -run 'ComesBack|SaysSo' -v -failures 10000

refs: ## check the promises of every kind of ref over real connections (1 minute)
	go test -count=1 ./internal/testing/refs -run '^TestEveryRefKeepsThePromisesOverTCP$$' -v -refs.tcp

overload: ## offer three real processes more than they can do, and print what they answer (6 minutes; needs a machine to itself)
	go test -count=1 -timeout 20m ./e2e/overload -v -overload full

scaling: ## grow, update, roll back and shrink a busy service on PostgreSQL, and draw the chart of the manual (3 minutes; needs a machine to itself)
	go test -count=1 -timeout 20m ./e2e/scaling -v -scaling full -scaling.chart "$(CURDIR)/docs/operate/img/scaling.svg"

matrix: ## score ordinary workloads under ordinary events in the simulator, and print the table of the sizing page (SEED=1)
	go test -count=1 -timeout 30m ./e2e/matrix -run '^TestMatrix$$' -v -matrix full -matrix.seed $(or $(SEED),1)

connections: ## twenty busy nodes on a PostgreSQL with 100 connections, and fifty through PgBouncer (needs a machine to itself)
	go test -count=1 -timeout 20m ./e2e/connections -v -connections 20s

drill: ## the shop on real processes under kills, partitions, failovers and more, then check history, money and table (DRILL=20m SEED=1)
	go test -timeout 0 ./e2e/shop -run '^TestDrill$$' -v -drill $(or $(DRILL),20m) -drill.seed $(or $(SEED),0)

flaws: ## show that the simulator and the drill find each flaw that can be planted in the shop (15 minutes)
	.ci/run --only flaws

kafka: ## the tests with a real Kafka broker, and a million records through 60 kills of nodes and 6 of the broker (needs Java; RECORDS=1000000 KILLS=60)
	KAFKA_RECORDS=$(or $(RECORDS),1000000) KAFKA_KILLS=$(or $(KILLS),60) .ci/run --only kafka

cassandra: ## three Cassandra servers and three nodes under kills, freezes and partitions, then check every write (needs Java; root and nft for all partitions; DRILL=20m SEED=1)
	go test -count=1 -timeout 0 ./e2e/cassandra -run '^TestDrill$$' -v -drill $(or $(DRILL),1s) -drill.seed $(or $(SEED),0)

drills: ## check the dashboard in a browser during each fault, with its time limits (needs Chromium)
	go test ./management/internal/dashboardtest -run '^Test(Drills|MembersComeAndGo|EveryPageWarns.*)$$' -v -drills

soak: ## a year of deploys and history, then the sample service under load for 20 minutes: no cost may grow (SOAK=20m)
	go test -count=1 -timeout 3h ./e2e/aging -v -aging full
	go test -timeout 24h ./e2e/artifactstate -run '^TestNothingGrows$$' -v -soak $(or $(SOAK),20m)

cluster: ## measure failure detection in simulation
	go test -timeout 1h ./benchmarks/cluster -run '^$$' -bench CrashKnownToAll -benchtime 20x
	go test -timeout 1h ./benchmarks/cluster -run '^$$' -bench FalseSuspicions -benchtime 120x

docs: ## check the links and listings of all pages, and build and run the programs of the manual (PAGES=sharding)
	go test -run 'Snippets|Readme' ./internal/tools/lint
	go list -deps -test work >/dev/null # downloads the modules, because the next test builds offline
	go test -count=1 ./e2e/manual -run '^TestProgramsPrintWhatTheirPagesShow$$' -programs '$(or $(PAGES),.)'
