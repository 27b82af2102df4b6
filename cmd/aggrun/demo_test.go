package main

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/statusprint"
	"github.com/aggrun/aggrun/internal/report/finding"
)

// ofSlowMachines are the findings that any pipeline can get if its machine is busy enough. They say nothing about the
// demo's spec or records.
var ofSlowMachines = []finding.Code{
	finding.WorkerHung, finding.CommitStalled, finding.ShardStalled, finding.RegistrySilent, finding.TransactionsSlow,
	finding.TransactionsAborted, finding.GroupRejoined, finding.EndOffsetsUnknown,
}

// TestDemo checks that the demo has nothing to report about itself, that it fits a terminal of 80 columns, and that the
// spec and the commands that it prints work.
func TestDemo(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"avro", "json"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			// The page lists notes among its events, and they are logged at the level info.
			o := watchDemo(t, "--format", format, "--log-level", "info")
			for _, found := range regexp.MustCompile(`(?m)^time=.*? code=(\S+).*`).FindAllStringSubmatch(o.stderr, -1) {
				if !slices.Contains(ofSlowMachines, finding.Code(found[1])) {
					t.Errorf("the demo reports a finding about itself: %s", found[0])
				}
			}
			texts := regexp.MustCompile(`(?m)^time=.*\n`).ReplaceAllString(o.stderr, "")
			for line := range strings.SplitSeq(texts+o.stdout, "\n") {
				if len(line) >= 80 {
					t.Errorf("a line has %d characters: %s", len(line), line)
				}
			}
			tryPrintedSpec(t, texts)
			suggested := regexp.MustCompile(`(?m)^  aggrun (.+?)  `).FindAllStringSubmatch(texts, -1)
			if len(suggested) == 0 {
				t.Errorf("the demo suggests no command:\n%s", texts)
			}
			for _, command := range suggested {
				if stdoutOf(t, strings.Fields(command[1])...) == "" {
					t.Errorf("aggrun %s prints nothing", command[1])
				}
			}
		})
	}
}

// watchDemo runs the demo until it has printed results of all its topics and its page shows neither a problem nor a note.
func watchDemo(t *testing.T, flags ...string) outcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patient)
	defer cancel()
	var stdout, stderr buffer
	ended := make(chan int)
	go func() {
		args := append([]string{"demo", "--listen", "0"}, flags...)
		code := execute(ctx, args, streams{out: &stdout, err: &stderr, env: unset})
		cancel()
		ended <- code
	}()
	address := regexp.MustCompile(`Open (http://\S+)`)
	var page string
	clean := func() bool {
		for _, topic := range []string{"telemetry.bearing", "telemetry.dome", "telemetry.mount", "telemetry.weather"} {
			if !strings.Contains(stdout.String(), topic) {
				return false
			}
		}
		_, page, _ = get(address.FindStringSubmatch(stderr.String())[1] + "/status.json")
		var answer statusprint.Answer
		if json.Unmarshal([]byte(page), &answer) != nil || len(answer.Pipelines) != 1 {
			return false
		}
		p := answer.Pipelines[0]
		return p.Grade == "well" && len(p.Problems) == 0 && len(p.Notes) == 0
	}
	for ctx.Err() == nil && !clean() {
		time.Sleep(50 * time.Millisecond)
	}
	gaveUp := ctx.Err() != nil
	cancel()
	code := <-ended
	if gaveUp || code != 0 {
		t.Fatalf("want results, a clean page and exit code 0, got code %d and:\n%s\n%s\n%s", code, stderr.String(), stdout.String(), page)
	}
	return outcome{code, stdout.String(), stderr.String()}
}

// tryPrintedSpec copies the spec from the demo's introduction, and runs it on a topic that the demo does not have.
func tryPrintedSpec(t *testing.T, printed string) {
	t.Helper()
	file := saveShown(t, "demo.yaml", regexp.MustCompile(`(?m)^  pipelines:\n(.+\n)+`).FindString(printed))
	records := saveShown(t, "records.jsonl", `{"time":60.1,"focus":1}`+"\n"+`{"time":60.2,"focus":5}`+"\n")
	got := stdoutOf(t, "eval", "-f", file, "--topic", "telemetry.camera", "--format", "json", records)
	if want := `"count":2,"mean_focus":3,"min_focus":1,"max_focus":5}`; !strings.Contains(got, want) {
		t.Errorf("the printed spec gives %s, want %s", got, want)
	}
}
