# A broker and two schema registries to try aggrun on, reachable from this machine alone:
#
#   docker compose up --detach --wait
#   export AGGRUN_BROKERS=localhost:9092
#   export AGGRUN_SOURCE_REGISTRY=http://localhost:8081/apis/ccompat/v7
#   export AGGRUN_SINK_REGISTRY=http://localhost:28081/apis/ccompat/v7
#
# With the profile `demo` there is more to see: a producer, aggrun with examples/seed, and what watches them. The first
# start builds aggrun from this checkout.
#
#   docker compose --profile demo up --detach --wait
#
#   http://localhost:9090   aggrun: how the pipelines stand, and plots of their results
#   http://localhost:8090   the topics, with their records
#   http://localhost:3000   Grafana, with aggrun's dashboard
#   http://localhost:9091   Prometheus, with aggrun's alerts
#
# The profile `metering` adds the PostgreSQL database that examples/metering exports its results to:
#
#   docker compose --profile metering up --detach --wait
#   export DATABASE_URL=postgres://aggrun:secret@localhost:5432/billing
#
# Nothing is kept: `docker compose --profile '*' down` forgets topics, schemas and tables together.

x-registry: &registry
  image: apicurio/apicurio-registry:3.0.9
  environment:
    # The rule for every subject that has none of its own. GET /config says NONE all the same, as it names stored rules only.
    APICURIO_RULES_GLOBAL_COMPATIBILITY: BACKWARD
    QUARKUS_LOG_LEVEL: WARN
    QUARKUS_HTTP_ACCESS_LOG_ENABLED: "false"
  healthcheck:
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /health/ready HTTP/1.0\r\n\r\n' >&3 && head -n 1 <&3 | grep -q ' 200 '
    interval: 5s
    timeout: 5s
    retries: 24
    start_period: 60s

x-aggrun: &aggrun
  profiles: [demo]
  build:
    context: .
    dockerfile_inline: |
      FROM golang:1.27 AS build
      WORKDIR /src
      COPY . .
      RUN CGO_ENABLED=0 go build -trimpath -o /aggrun ./cmd/aggrun
      FROM gcr.io/distroless/static-debian13:nonroot
      COPY --from=build /aggrun /usr/local/bin/aggrun
      ENTRYPOINT ["/usr/local/bin/aggrun"]
  environment:
    AGGRUN_BROKERS: broker:29092
    AGGRUN_SOURCE_REGISTRY: http://source-registry:8080/apis/ccompat/v7
    AGGRUN_SINK_REGISTRY: http://sink-registry:8080/apis/ccompat/v7

services:
  broker:
    image: apache/kafka:4.4.0
    hostname: broker
    ports:
      - "127.0.0.1:9092:9092"
    environment:
      CLUSTER_ID: aggrunComposeBroker__A
      KAFKA_LOG_DIRS: /tmp/kafka-logs
      KAFKA_NODE_ID: "1"
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
      # Clients on this machine come in at 9092, clients in other containers of this file at broker:29092.
      KAFKA_LISTENERS: HOST://0.0.0.0:9092,PLAINTEXT://0.0.0.0:29092,CONTROLLER://0.0.0.0:29093
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,PLAINTEXT://broker:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      # A single node can replicate nothing.
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1"
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: "1"
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0"
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
    healthcheck:
      test:
        - CMD
        - /opt/kafka/bin/kafka-broker-api-versions.sh
        - --bootstrap-server
        - 127.0.0.1:29092
      interval: 10s
      timeout: 15s
      retries: 12
      start_period: 60s

  source-registry:
    <<: *registry
    ports:
      - "127.0.0.1:8081:8080"

  sink-registry:
    <<: *registry
    ports:
      - "127.0.0.1:28081:8080"

  postgres:
    profiles: [metering]
    image: postgres:17.6
    environment:
      POSTGRES_USER: aggrun
      POSTGRES_PASSWORD: secret
      POSTGRES_DB: billing
    # The table must not outlive the topics that it is a copy of, so it gets no volume.
    tmpfs: [/var/lib/postgresql/data]
    ports:
      - "127.0.0.1:5432:5432"
    healthcheck:
      # The image first starts a temporary server that has only a socket, so the check has to use TCP.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=aggrun, --dbname=billing]
      interval: 2s
      timeout: 5s
      retries: 30

  topics:
    <<: *aggrun
    command: [init-example]
    depends_on:
      broker: {condition: service_healthy}
      source-registry: {condition: service_healthy}

  producer:
    <<: *aggrun
    command: [produce]
    depends_on:
      topics: {condition: service_completed_successfully}

  aggrun:
    <<: *aggrun
    # Requests to a published port come from Docker's network. This one is published only on loopback.
    command: [run, --spec=/pipelines, "--listen=0.0.0.0:9090", --public-status]
    volumes:
      - ./examples/seed:/pipelines:ro
    ports:
      - "127.0.0.1:9090:9090"
    healthcheck:
      test: [CMD, /usr/local/bin/aggrun, status, "127.0.0.1:9090"]
      interval: 5s
      timeout: 10s
      retries: 12
    depends_on:
      topics: {condition: service_completed_successfully}
      sink-registry: {condition: service_healthy}

  # It knows one registry for a cluster, so it shows the same topics twice: with the schemas of the sources, and of the results.
  browser:
    profiles: [demo]
    image: ghcr.io/kafbat/kafka-ui:v1.5.0
    environment:
      KAFKA_CLUSTERS_0_NAME: sources
      KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS: broker:29092
      KAFKA_CLUSTERS_0_SCHEMAREGISTRY: http://source-registry:8080/apis/ccompat/v7
      KAFKA_CLUSTERS_0_READONLY: "true"
      KAFKA_CLUSTERS_1_NAME: results
      KAFKA_CLUSTERS_1_BOOTSTRAPSERVERS: broker:29092
      KAFKA_CLUSTERS_1_SCHEMAREGISTRY: http://sink-registry:8080/apis/ccompat/v7
      KAFKA_CLUSTERS_1_READONLY: "true"
    ports:
      - "127.0.0.1:8090:8080"
    depends_on:
      broker: {condition: service_healthy}

  prometheus:
    profiles: [demo]
    image: prom/prometheus:v3.5.0
    volumes:
      - ./deploy/prometheus/prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/prometheus/rules.yaml:/etc/prometheus/rules.yaml:ro
    ports:
      - "127.0.0.1:9091:9090"

  grafana:
    profiles: [demo]
    image: grafana/grafana:12.3.1
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/aggrun.json
    volumes:
      - ./deploy/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/grafana/aggrun.json:/var/lib/grafana/dashboards/aggrun.json:ro
    ports:
      - "127.0.0.1:3000:3000"
