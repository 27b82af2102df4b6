package member

import (
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/advice"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file reports what is special about old records: a sink's retention counts from the time of a
// result's window, and the last window of an import stays open for a while.

// history is what a pipeline knows and has logged about old records.
type history struct {
	retention sync.Map // by topic: how long it keeps a record after the time that its producer gives it
	warned    sync.Map // the sinks whose retention was warned of

	dueCheckedAt time.Time // when the worker was last asked for open windows of history
	loggedDueAt  int64     // as it was last logged
}

// learn takes the settings of a topic.
func (h *history) learn(topic string, s cluster.Settings) {
	if kept, limited := s.Expiry(); limited {
		h.retention.Store(topic, kept)
	} else {
		h.retention.Delete(topic)
	}
}

// warnOfOldResults warns of results that their sinks will remove at once.
func (p *Pipeline) warnOfOldResults(results []stream.Result) {
	for i := range results {
		// The results of a shard come in the order of their windows.
		if at := &results[i]; i == 0 || at.Start < results[i-1].Start || at.Sink != results[i-1].Sink {
			p.WarnOfRetention(at.Sink, at.Start+(at.End-at.Start)/2)
		}
	}
}

// WarnOfRetention warns, once for a sink, if it does not keep the results of an event time. The sink
// exists by now, so sink.config would no longer change it.
func (p *Pipeline) WarnOfRetention(sink string, at int64) {
	kept, limited := p.history.retention.Load(sink)
	if !limited || time.Since(time.Unix(0, at)) <= kept.(time.Duration) {
		return
	}
	if _, warned := p.history.warned.LoadOrStore(sink, true); warned {
		return
	}
	forEver := p.Plan.Spec.Advise(advice.Set(advice.Join("sink.config", cluster.RetentionMS), -1))
	p.Log.Warn("the sink's retention.ms is shorter than the history to be read: the broker will remove results as they are written",
		"sink", sink, "retention", kept, "oldest_record", time.Unix(0, at).UTC(),
		"advice", "run the command now, or start again with a new sink.topic, a new --group and "+forEver.String()+", which applies only when a sink is created",
		"command", cluster.AlterCommand(sink, cluster.RetentionMS, "-1"))
}

// TellHistoryDue logs why the last window of an import is not written yet.
func (p *Pipeline) TellHistoryDue(w *engine.Worker) {
	h := &p.history
	if time.Since(h.dueCheckedAt) < time.Second {
		return
	}
	h.dueCheckedAt = time.Now()
	sink, due := w.HistoryDue()
	if due-h.loggedDueAt < int64(time.Minute) && h.loggedDueAt-due < int64(time.Minute) || time.Until(time.Unix(0, due)) < 5*time.Second {
		return
	}
	h.loggedDueAt = due
	p.Log.Info("old records have stopped coming: their last window stays open for the rest of its length, in case more follow", "sink", sink, "closes_at", cluster.Moment(due),
		"advice", "if the import is complete, stop the workers and run once with --until-end --close-open")
}
