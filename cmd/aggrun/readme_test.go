//go:build unix

package main

// This file tests the audit and the CUE spec of the README. TestShownResults checks its table.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/documents"
)

// TestReadmeAudit publishes the README's results, sends the late reading that it describes, and types its audit.
func TestReadmeAudit(t *testing.T) {
	t.Parallel()
	blocks := blocksByKind(t, "README.md")
	r := newPageReader(t)
	files := map[string]string{
		"wind.yaml":   blocks["yaml"][0],
		"worker.yaml": strings.Replace(blocks["yaml"][0], "export: wind", "", 1), // The test has no database.
		"masts.jsonl": blocks["json"][0],
		"late.jsonl":  `{"at":"2026-01-01T12:06:00Z","mast":"ridge","speed":20}` + "\n",
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(r.folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.enter("README.md", r.places.Replace(`export AGGRUN_BROKERS=localhost:9092
kafka-topics.sh --bootstrap-server localhost:9092 --create --topic masts
kafka-console-producer.sh --bootstrap-server localhost:9092 --topic masts < masts.jsonl
aggrun run -f worker.yaml --until-end --close-open
kafka-console-producer.sh --bootstrap-server localhost:9092 --topic masts < late.jsonl
`), documents.Block{})

	ctx, cancel := context.WithTimeout(t.Context(), patient)
	defer cancel()
	audit := r.shell(ctx, blocks["sh"][1])
	out, err := audit.CombinedOutput()
	if audit.ProcessState.ExitCode() != 2 {
		t.Errorf("the audit ends with %v, want exit code 2:\n%s", err, out)
	}
	for shown := range strings.SplitSeq(blocks["text"][0], "...") {
		if !strings.Contains(string(out), shown) {
			t.Errorf("the README shows\n%s\nbut the audit prints\n%s", shown, out)
		}
	}
}

// TestReadmeStatistics checks that the CUE spec gives any topic of a subsystem its statistics, in a sink of its own.
// The records have an array, and the three fields that the README says are skipped.
func TestReadmeStatistics(t *testing.T) {
	t.Parallel()
	specFile := saveShown(t, "telemetry.cue", blocksByKind(t, "README.md")["cue"][0])
	records := saveShown(t, "records.jsonl", `{"at":60.1,"x":1,"wave":[1,10]}
{"at":60.2,"x":2,"wave":[3,30],"time":7}
{"at":60.3,"x":9,"window_size":7}
`)
	sizes := map[string]int{"telemetry.mount.axes": 1, "telemetry.dome.shutter": 10, "telemetry.weather.wind": 60}
	for topic, seconds := range sizes {
		got := stdoutOf(t, "eval", "-f", specFile, "--topic", topic, "--format", "json", records)
		sink := fmt.Sprintf(`{"$topic":"%s-aggregated",`, topic)
		values := fmt.Sprintf(`"window_size":%d,"count":3,"min_x":1,"mean_x":4,"median_x":2,"max_x":9,`, seconds) +
			`"min_wave_each":[1,10],"mean_wave_each":[2,20],"median_wave_each":[2,20],"max_wave_each":[3,30]}`
		if !strings.HasPrefix(got, sink) || !strings.HasSuffix(got, values+"\n") {
			t.Errorf("%s gives %s, want %s ... %s", topic, got, sink, values)
		}
	}
}
