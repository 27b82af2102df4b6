package monitor

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
	"github.com/aggrun/aggrun/pipeline/worker/member"
)

// This file holds the status of one pipeline, and the state that it is in.

// publishEvery is the interval at which a running worker publishes its state to the Monitor.
const publishEvery = time.Second

// Watch gathers the state of one pipeline for its Monitor. It implements member.Watcher.
type Watch struct {
	Problems *problems.Board

	mu         sync.Mutex
	is         status.Pipeline
	registries []*registry.Client
	logs       map[stream.Partition]status.Log
	superseded bool // a newer version of the pipeline is at work

	unread      []string  // the pipeline's topics, while that version reads none of them
	unreadSince time.Time // when that began; it has no meaning while unread is empty

	// These detectors are kept here so that a reload does not forget a silent topic, a stopped partition or an outage.
	Arrivals detect.Arrivals // only the goroutine that watches the topics with a max_silence uses it
	Silences detect.Silences // only the worker's goroutine uses it
	Outages  detect.Outages  // only the worker's goroutine uses it

	// Only the worker's goroutine uses the following fields.
	at      map[stream.Partition]int64         // the committed offset of each partition that the worker owns
	moved   map[stream.Partition]int64         // how many offsets commits have advanced; published with the counts
	past    map[stream.Partition]engine.Counts // what happened to the offsets in earlier runs
	earlier earlierRuns
	spans   spanCounts
	plan    *planner.Plan // that of the current run
	told    time.Time
	again   bool // records were being read again when the state was last published

	missesWritten time.Time // when a result with the warning lookup-misses was last committed
}

func newWatch(name string) *Watch {
	return &Watch{
		Problems: problems.New(slog.New(slog.DiscardHandler)), // Each run gives the board its logger.
		is:       status.Pipeline{Name: name, Since: time.Now(), CountedSince: time.Now()},
		logs:     map[stream.Partition]status.Log{},
		moved:    map[stream.Partition]int64{},
	}
}

// Status returns the current status of the pipeline.
func (w *Watch) Status() status.Pipeline {
	w.mu.Lock()
	defer w.mu.Unlock()
	is := w.is
	is.Problems = w.Problems.Active()
	w.hideSymptoms(&is)
	is.Notes = w.Problems.Notes()
	is.Events = w.Problems.Events()
	is.Logs = maps.Clone(w.logs)
	for _, r := range w.registries {
		is.Registries = append(is.Registries, r.Status())
	}
	return is
}

// hideSymptoms moves the symptoms out of the problems of a pipeline whose brokers are known to be down. A blocked export
// is dropped altogether, because its alert would send somebody to a database that works.
func (w *Watch) hideSymptoms(is *status.Pipeline) {
	has := func(code finding.Code) bool {
		return slices.ContainsFunc(is.Problems, func(p problems.Problem) bool { return p.Code == code })
	}
	if !has(finding.BrokersDown) {
		return
	}
	all := is.Problems
	is.Problems = w.Problems.ActiveExcept(detect.IsSymptomOfOutage)
	is.Symptoms = slices.DeleteFunc(all, func(p problems.Problem) bool { return has(p.Code) || p.Code == finding.ExportBlocked })
	if !has(finding.ExportBlocked) {
		is.Exports = slices.Clone(is.Exports)
		for i := range is.Exports {
			is.Exports[i].Blocked = false
		}
	}
}

// update calls change on the pipeline's published status, while holding the lock.
func (w *Watch) update(change func(is *status.Pipeline)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.is)
}

// Uses records the schema registries that the pipeline uses, so that its status includes theirs.
func (w *Watch) Uses(registries ...*registry.Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range registries {
		if r != nil && !slices.Contains(w.registries, r) {
			w.registries = append(w.registries, r)
		}
	}
}

// Becomes sets the state that the pipeline's status shows, such as Preparing or Joining. Since is updated only if the
// state differs, so it tells when the pipeline entered that state.
func (w *Watch) Becomes(state status.State) {
	w.update(func(is *status.Pipeline) {
		if is.State != state {
			is.State, is.Since = state, time.Now()
		}
	})
}

// Works records which activity the worker's goroutine begins now.
func (w *Watch) Works(at status.Work) {
	now := time.Now()
	w.update(func(is *status.Pipeline) { is.Work, is.Begun = at, now })
}

// Begins records that a run begins. If the pipeline has run before in this process, its counts continue, because a
// metrics counter that falls would look like a restart of the process.
func (w *Watch) Begins(plan *planner.Plan) {
	w.plan = plan
	w.Becomes(status.Preparing)
	w.update(func(is *status.Pipeline) {
		w.earlier.remember(is)
		w.past, is.Worker = is.Counts, engine.Status{Now: is.Worker.Now}
	})
	// The count of each lookup starts at 0, so that a monitoring system sees the first misses as an increase.
	for _, source := range plan.Spec.Sources {
		for _, l := range source.Lookups {
			w.AddMisses(l.Name, 0)
		}
	}
	w.update(func(is *status.Pipeline) { is.Updates.Enabled = plan.Spec.Updates.Enabled() })
}

// Joins records that a new membership of the consumer group begins, and forgets the offsets of the previous one.
func (w *Watch) Joins() {
	w.update(func(is *status.Pipeline) {
		if is.State == status.Preparing {
			is.Error = "" // the wait is over
			is.NoTopic = false
		}
	})
	w.Becomes(status.Joining)
	w.at, w.told, w.again = map[stream.Partition]int64{}, time.Time{}, false
}

// Stepped is called after each step of the worker, and publishes the worker's status at most once a second. It returns
// the status that it has published, or nil.
func (w *Watch) Stepped(worker *engine.Worker, before map[stream.Partition]engine.Counts) *engine.Status {
	w.Works(status.Step)
	if time.Since(w.told) < publishEvery {
		return nil
	}
	s := worker.Status()
	w.publish(s, before, worker.Totals())
	return &s
}

// publish stores the status of a worker for the Monitor. totals has the counts of the current membership, and before
// has those of the earlier memberships of this run.
func (w *Watch) publish(s engine.Status, before, totals map[stream.Partition]engine.Counts) {
	now := time.Now()
	counts, moved := maps.Clone(before), maps.Clone(w.moved)
	for _, more := range []map[stream.Partition]engine.Counts{totals, w.past} {
		for id, c := range more {
			sum := counts[id]
			sum.Add(c)
			counts[id] = sum
		}
	}
	for id, c := range counts {
		if c.Early != 0 {
			moved[id] += c.Early
		}
	}
	again := slices.ContainsFunc(s.Shards, func(s engine.ShardStatus) bool { return s.Replaying })
	w.Becomes(w.stateOf(&s))
	w.update(func(is *status.Pipeline) {
		is.Progress = status.Follow(is.Progress, s, w.logs)
		is.Worker, is.Told, is.Counts, is.Offsets = s, now, counts, moved
		if w.again {
			is.Replayed += now.Sub(w.told)
		}
	})
	w.told, w.again = now, again
}

// stateOf returns the state to show for a pipeline during a membership of its consumer group.
func (w *Watch) stateOf(s *engine.Status) status.State {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !s.Joined:
		return status.Joining
	case len(s.Shards) > 0:
		return status.Reading
	case w.superseded:
		return status.Superseded
	}
	return status.StandingBy
}

// Supersedes notes whether a newer version of the pipeline is at work.
func (w *Watch) Supersedes(is bool) {
	w.update(func(*status.Pipeline) { w.superseded = is })
}

// Ended notes that a membership has ended, and why. err is nil if its work was done.
func (w *Watch) Ended(worker *engine.Worker, before map[stream.Partition]engine.Counts, err error) {
	w.publish(worker.Status(), before, worker.Totals())
	w.update(func(is *status.Pipeline) {
		is.Work = status.Elsewhere
		clear(w.logs)
	})
	if err != nil {
		w.Failed(err)
	}
}

// Failed notes what ended a membership, or kept it from beginning. Another membership
// follows, unless trying again does not help.
func (w *Watch) Failed(err error) {
	if errors.Is(err, context.Canceled) {
		return // we were told to stop
	}
	if !errors.As(err, new(*stream.Stop)) {
		w.Becomes(status.Joining)
	}
	w.update(func(is *status.Pipeline) {
		is.Ended[causeOf(err)]++
		setError(is, err)
		is.Worker = engine.Status{Now: is.Worker.Now}
	})
}

// causeOf returns the class of an error that ends a membership.
func causeOf(err error) status.Cause {
	switch {
	case retry.Fenced.Has(err):
		return status.Fenced
	case errors.Is(err, member.ErrForgotten):
		return status.Forgotten
	case errors.Is(err, engine.ErrSplitShard):
		return status.Torn
	case errors.Is(err, member.ErrInDoubt):
		return status.Doubtful
	case errors.As(err, new(*stream.Stop)):
		return status.Halted
	case retry.IsOfBrokers(err):
		return status.Brokers
	}
	return status.Other
}

// These errors say that no topic matches the source. The first stops the pipeline, and with the second it waits.
var (
	ErrNoTopic    = stream.Stopf("no topic matches the source, and --until-end does not wait for topics to be created")
	ErrNoTopicYet = errors.New("no topic matches the source yet, and matching topics will be read as soon as they are created")
)

func setError(is *status.Pipeline, err error) {
	is.Error = err.Error()
	is.Failed = time.Now()
	is.NoTopic = errors.Is(err, ErrNoTopic) || errors.Is(err, ErrNoTopicYet)
}

// Stopped records that the pipeline has stopped. fatal says that the liveness check of the process is to fail.
func (w *Watch) Stopped(err error, fatal bool) {
	w.update(func(is *status.Pipeline) {
		setError(is, err)
		is.Fatal = fatal
	})
	w.Becomes(status.Stopped)
}

// Waits notes why the pipeline cannot be prepared yet.
func (w *Watch) Waits(err error) {
	w.update(func(is *status.Pipeline) { setError(is, err) })
	w.Becomes(status.Preparing)
}

// Pauses reports f as the one reason why the pipeline is not working.
func (w *Watch) Pauses(f finding.Finding) {
	for _, code := range []finding.Code{finding.PipelineWaiting, finding.NoTopic, finding.StandingBy} {
		if code != f.Code {
			w.Problems.Clear(code)
		}
	}
	w.Problems.Set(f.Code, f)
}

// Filters records whether a new version of the pipeline filters out every recent record.
func (w *Watch) Filters(all bool) {
	w.update(func(is *status.Pipeline) { is.FiltersAll = all })
	if all {
		w.Problems.Raise(finding.Problem(finding.NoResults,
			"The pipeline has written no results since this version took over, because its where condition filters out every recent record.").
			Do("Check the condition. Windows that close in the meantime get no result."))
	} else {
		w.Problems.Set(finding.NoResults)
	}
}

// LeavesOut notes how many topics are not read, and why. err is nil if all are read.
func (w *Watch) LeavesOut(topics int, err error) {
	w.update(func(is *status.Pipeline) {
		if err == nil {
			is.Unusable = status.Unusable{}
			return
		}
		is.Unusable = status.Unusable{Topics: topics, Why: err.Error(), Since: cmp.Or(is.Unusable.Since, time.Now())}
	})
}

// Fetched notes what a fetch reported about a partition's log.
func (w *Watch) Fetched(id stream.Partition, log status.Log) {
	w.update(func(*status.Pipeline) { w.logs[id] = log })
}
