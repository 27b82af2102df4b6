// Package aggrun computes windowed statistics of Kafka topics from a declarative spec. A spec names the source topics,
// selects fields, sets a window and lists the aggregates. One generic program interprets every spec, so there is no
// code to generate or build for a topic. For example:
//
//	pipelines:
//	  example:
//	    source: "example-*"
//	    window: 1s
//	    operations: [min, q1, mean, median, stdev, q3, max]
//
// This pipeline reads every topic whose name begins with example-, and writes one result per second to a sink for each
// of them, such as example-000-aggregated. A result holds the midpoint of its window, the number of records in the
// window, and the value of each operation for each numeric field.
//
// This package itself only embeds the schema of specs, as CUE (Schema) and as JSON Schema (JSONSchema). The command is
// in cmd/aggrun, and the aggregate functions are in package functions.
//
// # Using aggrun as a library
//
// To run pipelines from your own program, load a spec with package spec, compile it with package pipeline, and run it
// on a cluster with package pipeline/kafka. The module needs Go 1.27 and is not published yet, so check it out next to
// your own, and add these lines to your go.mod:
//
//	require github.com/aggrun/aggrun v0.0.0
//	replace github.com/aggrun/aggrun => ../aggrun
//
// Package pipeline has two complete programs as examples: a batch run, and a service with a login, metrics and health
// checks. The names that they use are covered by docs/operations/upgrading.md#what-a-release-promises.
package aggrun

import _ "embed"

var (
	//go:embed schema.cue
	schema string
	//go:embed schema.json
	jsonSchema string
)

// Schema is the text of schema.cue, in CUE: its definition #Spec tells every
// field that a spec may hold, with its type, its range and its use.
func Schema() string { return schema }

// JSONSchema is the text of schema.json, which says the same to editors.
func JSONSchema() string { return jsonSchema }
