//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// kafka is a real Kafka with two registries, on 127.0.0.1. It starts when the first check needs it, and stops
// after the last one.
type kafka struct {
	name   string
	script string   // it has the commands up and down
	port   int      // the first of its 30 ports, counted from AGGRUN_CHECKS_PORT
	env    []string // further settings of the script, which override the common ones
	// private is for checks that kill brokers, use fixed names or account for every subject: one runs at a time.
	private bool
}

var (
	// Only this broker runs for long enough to repay the JVM's optimizing compiler.
	oneBroker    = &kafka{name: "kafka", script: ".ci/harness/stack", env: []string{"AGGRUN_JIT_LEVEL=4"}}
	threeBrokers = &kafka{name: "three-brokers", script: ".ci/harness/stack", port: 100, private: true, env: []string{"AGGRUN_BROKERS=3"}}
	// Its authorizer only forbids what an ACL forbids.
	withAuthorizer = &kafka{name: "kafka-with-acls", script: ".ci/harness/stack", port: 150, private: true, env: []string{"AGGRUN_KAFKA_MORE=.ci/harness/authorizer.properties"}}
	olderKafka     = &kafka{name: "kafka-3.9", script: ".ci/harness/stack", port: 200, env: []string{"AGGRUN_KAFKA_VERSION=3.9.2"}}
	growingKafka   = &kafka{name: "growing-kafka", script: ".ci/harness/stack", port: 250, private: true, env: []string{"AGGRUN_REGISTRIES=no"}} // Its checks add brokers, or replace them.
	secureKafka    = &kafka{name: "secure-kafka", script: ".ci/harness/secure", port: 300}
	// Its check watches the whole cluster for changes.
	watchedKafka = &kafka{name: "watched-kafka", script: ".ci/harness/secure", port: 350, private: true, env: []string{"AGGRUN_KAFKA_MORE=.ci/harness/autocreate.properties"}}
	// It has Kafka's own defaults, and applies retention every second.
	defaultKafka = &kafka{name: "default-kafka", script: ".ci/harness/stack", port: 50, private: true, env: []string{"AGGRUN_BROKERS=3", "AGGRUN_REGISTRIES=no", "AGGRUN_KAFKA_MORE=.ci/harness/defaults.properties"}}
)

// given reports whether the user has a Kafka for the checks that only need one broker, by `. .kafka/env`, say.
func (k *kafka) given() bool { return k == oneBroker && os.Getenv("AGGRUN_TEST_BROKERS") != "" }

// settings are the variables that tell the script which instance is meant. It has a folder and ports of its own,
// so the instance of `make kafka-up` is left alone.
func (k *kafka) settings(dir string, firstPort int) []string {
	dir, port := filepath.Join(dir, "instances", k.name), firstPort+k.port
	return append([]string{
		"AGGRUN_JIT_LEVEL=1",
		// Retention waits for a week. Many checks write records with old timestamps, which it would remove at a moment that
		// depends on the machine's speed. A check of lost records deletes them itself.
		"AGGRUN_RETENTION_CHECK_MS=604800000",
		"AGGRUN_REAL_DIR=" + dir, "AGGRUN_SECURE_DIR=" + dir,
		fmt.Sprint("AGGRUN_KAFKA_PORT=", port), fmt.Sprint("AGGRUN_SECURE_PORT=", port),
		fmt.Sprint("AGGRUN_CONTROLLER_PORT=", port+1),
		fmt.Sprint("AGGRUN_SOURCE_REGISTRY_PORT=", port+2), fmt.Sprint("AGGRUN_SINK_REGISTRY_PORT=", port+3),
	}, k.env...)
}

// up starts an empty instance, even if an earlier run has left one.
func (k *kafka) up() need { return need{k.name, k.script + " down; " + k.script + " up"} }

func (k *kafka) down() string { return k.script + " down" }
