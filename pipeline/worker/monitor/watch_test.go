package monitor

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"syscall"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestCauses(t *testing.T) {
	for want, err := range map[status.Cause]error{
		status.Fenced:    fmt.Errorf("x: %w", kerr.ProducerFenced),
		status.Forgotten: member.ErrForgotten,
		status.Torn:      engine.ErrSplitShard,
		status.Doubtful:  member.ErrInDoubt,
		status.Halted:    stream.Stopf("no"),
		status.Brokers:   fmt.Errorf("x: %w", kerr.RequestTimedOut),
		status.Other:     errors.New("no idea"),
	} {
		if got := causeOf(err); got != want {
			t.Errorf("%v is %v, want %v", err, got, want)
		}
	}
	if got := causeOf(&url.Error{Op: "Get", URL: "http://registry", Err: io.EOF}); got != status.Other {
		t.Errorf("the failure of a registry is %v", got)
	}
}

// The state says what comes next: after a session another one begins, unless the
// pipeline stops.
func TestStates(t *testing.T) {
	worker := engine.NewWorker(testkit.Compiled(t, func(*spec.Pipeline) {}), nil, false)
	for _, c := range []struct {
		what string
		do   func(w *Watch)
		want status.State
	}{
		{"a session ends", func(w *Watch) { w.Becomes(status.Reading); w.Ended(worker, nil, member.ErrInDoubt) }, status.Joining},
		{"none begins", func(w *Watch) { w.Becomes(status.Reading); w.Failed(kerr.RequestTimedOut) }, status.Joining},
		{"one ends for good", func(w *Watch) { w.Becomes(status.Reading); w.Failed(stream.Stopf("no")) }, status.Reading}, // until the run reports it
		{"it stops", func(w *Watch) { w.Stopped(stream.Stopf("no"), false) }, status.Stopped},
		{"it waits", func(w *Watch) { w.Becomes(status.Reading); w.Waits(kerr.RequestTimedOut) }, status.Preparing},
	} {
		w := newWatch("p")
		if c.do(w); w.Status().State != c.want {
			t.Errorf("%s: %v, want %v", c.what, w.Status().State, c.want)
		}
	}
	w := newWatch("p")
	for superseded, want := range map[bool]status.State{true: status.Superseded, false: status.StandingBy} {
		w.Supersedes(superseded)
		if got := w.stateOf(&engine.Status{Joined: true}); got != want {
			t.Errorf("without shards it is %v, want %v", got, want)
		}
	}
}

// A broker may well be down for maintenance while a pipeline has quite another problem.
func TestOutageHidesOnlyItsSymptoms(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for name, c := range map[string]struct {
		code     finding.Code
		attrs    []any
		isHidden bool
	}{
		"a topic has no leader":    {finding.TopicsUnusable, []any{"reason", cluster.Denied(kerr.LeaderNotAvailable, "read")}, true},
		"a topic is denied":        {finding.TopicsUnusable, []any{"reason", cluster.Denied(kerr.TopicAuthorizationFailed, "read")}, false},
		"a topic was deleted":      {finding.TopicsUnusable, []any{"reason", cluster.Denied(kerr.UnknownTopicOrPartition, "read")}, false},
		"a batch is corrupt":       {finding.GroupRejoined, []any{"error", kerr.CorruptMessage}, false},
		"a window is too large":    {finding.TransactionsSlow, nil, false},
		"the registry is down":     {finding.PipelineWaiting, []any{"error", &url.Error{Err: refused}}, false},
		"an export lacks Kafka":    {finding.ExportBlocked, []any{"error", refused}, true},
		"an export lacks a table":  {finding.ExportBlocked, nil, false},
		"a record ends too early":  {finding.BadRecords, []any{"error", io.ErrUnexpectedEOF}, false},
		"a stage cannot be asked":  {finding.StageBehind, []any{"error", refused}, true},
		"a batch is cut short":     {finding.PipelineWaiting, []any{"error", errors.Join(retry.ErrCorrupt, io.EOF)}, false},
		"a commit does not finish": {finding.CommitStalled, nil, true},
	} {
		w := newWatch("p")
		w.Exported([]status.Export{{Blocked: true}}, 0, 0)
		w.Problems.Raise(finding.Problem(c.code, "It fails.").With(c.attrs...))
		if is := w.Status(); len(is.Problems) != 1 || !is.Exports[0].Blocked {
			t.Errorf("%s: without an outage, the status has %v and %v", name, is.Problems, is.Exports)
		}
		w.Problems.Raise(finding.Problem(finding.BrokersDown, "They are down."))
		is := w.Status()
		if isHidden := len(is.Problems) == 1; isHidden != c.isHidden {
			t.Errorf("%s: the problems are %v", name, is.Problems)
		}
		if isKept := len(is.Symptoms) == 1 && is.Symptoms[0].Code == c.code; isKept != (c.isHidden && c.code != finding.ExportBlocked) {
			t.Errorf("%s: the symptoms are %v", name, is.Symptoms)
		}
		if c.code == finding.ExportBlocked && is.Exports[0].Blocked == c.isHidden {
			t.Errorf("%s: the export is %+v", name, is.Exports[0])
		}
	}
}
