# What a developer runs; `make help` lists it. The checks are rows of a table: internal/tools/ci/table.go.

GO        ?= go
CYCLONEDX ?= $(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
CHECKS_CMD = GO="$(GO)" $(GO) run ./internal/tools/ci
DIST       = dist

.DEFAULT_GOAL := help

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## bin/aggrun
	$(GO) build -o bin/ ./cmd/aggrun

.PHONY: docs
docs: ## bin/site/html: the manual as a searchable site; needs the Python of .python-version
	@.ci/tools/site/run build bin/site
	@echo "To read it, run: python3 -m http.server --bind 127.0.0.1 --directory bin/site/html"

.PHONY: checks
checks: ## list the checks
	@$(CHECKS_CMD) -list

.PHONY: check
check: ## run the checks NAME='lint trial-*', in their small size or in SIZE=full
	@set -f; $(CHECKS_CMD) -size $(or $(SIZE),small) $(or $(NAME),$(error give NAME=...; `make checks` lists the names))

.PHONY: kafka-up
kafka-up: ## a real Kafka and two registries on 127.0.0.1, from java and mvn alone
	@.ci/harness/stack up

.PHONY: kafka-down
kafka-down: ## stop what kafka-up started and delete its data
	@.ci/harness/stack down

.PHONY: secure-up
secure-up: ## a real Kafka with TLS, logins and an authorizer
	@.ci/harness/secure up

.PHONY: secure-down
secure-down: ## stop what secure-up started and delete its data
	@.ci/harness/secure down

.PHONY: postgres-up
postgres-up: ## a real PostgreSQL on 127.0.0.1, to export results to
	@.ci/harness/postgres up

.PHONY: postgres-down
postgres-down: ## stop what postgres-up started and delete its data
	@.ci/harness/postgres down

.PHONY: connect-up
connect-up: ## a Kafka Connect worker with a JDBC sink on 127.0.0.1, for the Kafka of kafka-up
	@.ci/harness/connect up

.PHONY: connect-down
connect-down: ## stop what connect-up started
	@.ci/harness/connect down

.PHONY: sbom
sbom: build ## bin/aggrun.cdx.json: what bin/aggrun is made of, in CycloneDX
	$(CYCLONEDX) bin -json -std -output bin/aggrun.cdx.json bin/aggrun

.PHONY: zones
zones: ## replace the built-in time zone data by this machine's, or by that in FROM=FOLDER
	$(GO) run ./internal/tools/zones "$(or $(FROM),/usr/share/zoneinfo)"

.PHONY: release
release: ## dist/: archives, images, the Helm chart and their checksums, for all platforms or for some (ONLY=linux/amd64)
	rm -rf "$(DIST)"
	GO="$(GO)" $(GO) run ./internal/tools/release -out "$(DIST)" -bill "$(CYCLONEDX)" -only "$(ONLY)"
