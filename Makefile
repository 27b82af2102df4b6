# What a developer runs, one target each; `make help` lists them.

GO       ?= go
GOLANGCI ?= $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
GOVULNCHECK ?= $(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0
CYCLONEDX   ?= $(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
PROMTOOL ?= $(GO) run -tags remove_all_sd github.com/prometheus/prometheus/cmd/promtool@v0.316.0
HELM     ?= $(GO) run helm.sh/helm/v4/cmd/helm@v4.3.2
CRANE    ?= $(GO) run github.com/google/go-containerregistry/cmd/crane@v0.22.1
COMPOSE  ?= $(GO) run github.com/compose-spec/compose-go/v2/cmd@v2.16.2
ACTIONLINT ?= $(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.7
MUTANTS  = $(GO) run ./internal/cmd/mutants -only '$(or $(ONLY),*)' -part $(or $(PART),1/1)
N        ?= 20000
T        ?= 10s

.DEFAULT_GOAL := help

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## bin/aggrun
	$(GO) build -o bin/ ./cmd/aggrun

.PHONY: test
test: ## all tests, quickly, on the embedded broker
	$(GO) test ./...

.PHONY: test-long
test-long: ## all tests at full size: every random case, schedule and run
	AGGRUN_TEST_LONG=1 $(GO) test -timeout 30m ./...

.PHONY: race
race: ## all tests at full size, under the race detector
	AGGRUN_TEST_LONG=1 $(GO) test -race -timeout 30m ./...

.PHONY: vet
vet: ## go vet, and gofmt changes nothing
	$(GO) vet ./...
	$(GO) vet -tags secure ./cmd/aggrun
	$(GO) vet -tags purego ./functions
	$(GO) vet -tags sqlite ./pipeline/internal/verify/sqlcheck
	@unformatted=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
	if [ -n "$$unformatted" ]; then echo "not gofmt-ed:"; echo "$$unformatted"; exit 1; fi

.PHONY: vet-others
vet-others: ## go vet for macOS and Windows
	GOOS=darwin GOARCH=arm64 $(GO) vet ./...
	GOOS=windows GOARCH=amd64 $(GO) vet ./...

.PHONY: lint
lint: ## golangci-lint at its pinned version
	$(GOLANGCI) run ./...

.PHONY: page
page: ## use the page in a headless browser; PICTURES=DIR keeps pictures of it
	testdata/page/run $(PICTURES)

.PHONY: simulate
simulate: ## N simulated schedules of the protocol, and of each kind of window and of state (N=20000)
	AGGRUN_SEEDS=$(N) $(GO) test -count=1 -run 'TestSimulate|TestSnapshots|TestCarry|TestRollups|TestSessions' -timeout 90m ./pipeline/internal/verify/simulation/
	AGGRUN_SEEDS=$(N) $(GO) test -count=1 -timeout 30m ./pipeline/internal/verify/simulation/declared

.PHONY: exhaustive
exhaustive: ## every run of small schedules of the protocol, within two faults and with these SWITCHES (SWITCHES=0)
	AGGRUN_EXHAUSTIVE=1 AGGRUN_SWITCHES=$(SWITCHES) $(GO) test -count=1 -v -run TestExhaustive -timeout 60m ./pipeline/internal/verify/simulation/

.PHONY: faults
faults: ## N seeds of the real client on the embedded broker that fails (N=100)
	AGGRUN_SEEDS=$(if $(filter command line environment,$(origin N)),$(N),100) $(GO) test -count=1 -v -run TestFaults -timeout 120m ./pipeline/kafka/faults/

.PHONY: error-codes
error-codes: ## each error code of brokers and registries, once at each request; prints what followed
	AGGRUN_TEST_LONG=1 AGGRUN_ALL_CODES=1 $(GO) test -count=1 -v -run 'TestEvery.*Error' -timeout 30m ./pipeline/kafka/

.PHONY: mutants
mutants: ## seeded bugs of the protocol, each of which the simulator has to catch; all, or some (ONLY=hop-*, PART=2/4)
	$(MUTANTS) protocol spans

.PHONY: client-mutants
client-mutants: ## seeded bugs of the client, each of which a named test or some of 40 seeds have to catch
	$(MUTANTS) client

.PHONY: mutants-apply
mutants-apply: ## only check that the patch of every mutant applies; run it after moving or renaming code
	$(MUTANTS) -apply

.PHONY: expressions-check
expressions-check: ## N random pipelines against SQLite, and seeded bugs that this has to catch; needs Python (N=20000)
	@testdata/real/need python3:python3
	GOGC=400 AGGRUN_SEEDS=$(N) $(GO) test -count=1 -v -tags sqlite -timeout 60m ./pipeline/internal/verify/sqlcheck/
	$(MUTANTS) expressions

.PHONY: fuzz
fuzz: ## every fuzz target for T each (T=10s)
	@GO=$(GO) testdata/fuzzing $(T)

.PHONY: kafka-up
kafka-up: ## a real Kafka and two registries on 127.0.0.1, from java and mvn alone
	@testdata/real/stack up

.PHONY: kafka-down
kafka-down: ## stop what kafka-up started and delete its data
	@testdata/real/stack down

.PHONY: e2e-real
e2e-real: kafka-up ## the end-to-end tests, on the real Kafka
	@testdata/real/e2e

.PHONY: documents
documents: kafka-up ## what the documents say, typed on the real Kafka in a fresh clone
	@testdata/real/documents

.PHONY: verify-real
verify-real: build kafka-up ## every value of a run on the real Kafka against Python's statistics
	@testdata/verify/run

.PHONY: costs
costs: kafka-up ## CPU, memory and delay on the real Kafka, beside another aggrun if OLD=PATH (ONLY=live-* N=5); needs Linux
	@. "$${AGGRUN_REAL_DIR:-.kafka}/env" && $(GO) run ./internal/cmd/trials costs --old '$(OLD)' --only '$(or $(ONLY),*)' \
		--runs $(if $(filter command line environment,$(origin N)),$(N),5)

.PHONY: mirror-check
mirror-check: build ## a real MirrorMaker 2 between two clusters, one of whose workers is killed
	@testdata/mirror/run

.PHONY: counters-check
counters-check: build kafka-up ## counters and integrals on the real Kafka, while the worker is killed 20 times
	@testdata/counters/run

.PHONY: telemetry-check
telemetry-check: build kafka-up ## line protocol and OTLP on the real Kafka, against Telegraf and OpenTelemetry's marshalers
	@GO="$(GO)" testdata/telemetry/run

.PHONY: sessions-check
sessions-check: build kafka-up ## sessions of 10,000 keys on the real Kafka, with kills, against Python
	@testdata/sessions/run

.PHONY: schemas-check
schemas-check: build kafka-up ## Protobuf and JSON Schema on the real Kafka, against Confluent's Python client
	@testdata/schemas/run

.PHONY: snapshots-check
snapshots-check: build kafka-up ## snapshots on the real Kafka (OLD=PATH of an older release, CHECKS=restart)
	@testdata/snapshots/run $(CHECKS)

.PHONY: spans-check
spans-check: build kafka-up ## window.from on the real Kafka, with kills and live, against Python's statistics
	@testdata/spans/run

.PHONY: secure-up
secure-up: ## a real Kafka with TLS, logins and an authorizer
	@testdata/real/secure up

.PHONY: secure-down
secure-down: ## stop what secure-up started and delete its data
	@testdata/real/secure down

.PHONY: e2e-secure
e2e-secure: secure-up ## the tests of secured connections, on that Kafka
	@testdata/real/secure test

.PHONY: metrics-check
metrics-check: build ## promtool on the alerts, the dashboard's queries and the metrics of a demo
	@PROMTOOL="$(PROMTOOL)" testdata/promtool

.PHONY: workflows-check
workflows-check: ## actionlint on the workflows of GitHub
	$(ACTIONLINT) $$(git ls-files '*.github/workflows/*.yaml')

.PHONY: vulncheck
vulncheck: ## known vulnerabilities that the code reaches, by govulncheck at its pinned version
	$(GOVULNCHECK) ./...

.PHONY: sbom
sbom: build ## bin/aggrun.cdx.json: what bin/aggrun is made of, in CycloneDX
	$(CYCLONEDX) bin -json -std -output bin/aggrun.cdx.json bin/aggrun

.PHONY: release
release: ## dist/: archives, images, the Helm chart and their checksums, for all platforms or for some (ONLY=linux/amd64)
	rm -rf dist
	GO="$(GO)" $(GO) run ./internal/cmd/release -bill "$(CYCLONEDX)" -only "$(ONLY)"

.PHONY: deploy-check
deploy-check: ## what people install: a release, go install, the image, the systemd unit, the chart, docker-compose.yaml
	@GO="$(GO)" HELM="$(HELM)" CRANE="$(CRANE)" COMPOSE="$(COMPOSE)" testdata/deploy/check
