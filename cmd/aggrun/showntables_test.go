package main

import (
	"regexp"
	"slices"
	"strings"
)

// This file has what TestShownCommandsAndSettings cannot work out by itself. § is a value that is known only at run time.

// sampleValues fill the holes after these flags, keys and words. Any other hole becomes x.
var sampleValues = map[string]string{
	"--from": "2026-01-31T12:00:00Z", "--to": "2026-01-31T15:00:00Z", "--start": "2026-01-31T12:00:00Z",
	"--complete-from": "2026-01-31T12:00:00Z", "aggrun": "run", "help": "run", "functions": "mean",
	"format": "json", "grace": "30s", "idle": "30s", "max_gap": "1h", "unit": "ms", "timezone": "Europe/Berlin", "size": "1m",
}

// pastedAs completes the snippets whose place or sample values only the sentence around them gives.
var pastedAs = map[string]string{
	"idle: §s":    "idle: 480s",
	"§[§:32]":     "current[0:32]",
	"§: 32":       "late: 32", // in a test
	"map: {§: §}": "map: {x: y}",
	"§(§)":        "mean(x)",
	"§[*]":        "mean(x[*])",
	"[§]":         "operations: [mean, max]",

	`quantile(x, §, "r7")`: `quantile(x, 0.975, "r7")`,
}

// namedFiles are the files that settings refer to.
var namedFiles = map[string]string{
	"press.proto": `syntax = "proto3"; message Press { double at = 1; double x = 2; }`,
}

// otherPrograms matches the commands of other programs, and properties of Kafka such as cleanup.policy=delete.
var otherPrograms = regexp.MustCompile("(kafka-[a-z-]+\\.sh|docker compose|kcat|protoc) [^`\n|]*|`[a-z]+(\\.[a-z-]+)+=[\\w§,-]+`")

// notForPasting lists, by file, the snippets that only look like something to paste into aggrun or a spec.
var notForPasting = map[string][]string{
	"cmd/aggrun/acls.go":                         {"--add", "--allow-principal", "--operation", "--resource-pattern-type"}, // of kafka-acls.sh
	"cmd/aggrun/internal/importspec/commands.go": {"--loglevel", "--app", "--debug", "--quiet"},                            // of kafka-aggregator

	// "Expected {env: NAME} or {file: PATH}" describes the syntax of secrets.
	"schema.cue":          {"file: PATH"},
	"spec/connections.go": {"file: PATH"},

	"pipeline/command/initspec/export.go": {"postgres: {"}, // a part of the spec that init writes
}

func isNotForPasting(where, snippet string) bool {
	file, _, _ := strings.Cut(where, ":")
	return slices.Contains(notForPasting[file], snippet)
}
