package member

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file logs two things that surprise users who aggregate old records, which are called history here.
//
// First, the timestamp of an old result is the middle of its window, and its sink topic's retention counts from then.
// So a sink that keeps records for a week removes the results of last month as soon as they are written. A live
// pipeline only warns of that, while a backfill or a run with --until-end stops before it writes them.
//
// Second, when an import of old records stops, its last window stays open for a while, because the import may only
// have paused.

// history is what a pipeline knows and has logged about old records.
type history struct {
	// Any goroutine may use these two.
	retention sync.Map // by sink: the time.Duration for which it keeps a record after its timestamp, if that is limited
	warned    sync.Map // has the sinks whose retention we have warned of

	// Only the worker's goroutine uses these two.
	dueCheckedAt time.Time // when TellHistoryDue last asked the worker
	loggedDueAt  int64     // the closing time that TellHistoryDue last logged, in ns since the epoch; 0 if there is none
}

// learn notes the retention of a topic that the pipeline writes to. It counts as limited only if the topic deletes
// records by the timestamps that we give them, so not under LogAppendTime, and not if the topic is only compacted.
func (h *history) learn(topic string, s cluster.Settings) {
	retention, limited := s.Expiry()
	if limited {
		h.retention.Store(topic, retention)
	} else {
		h.retention.Delete(topic)
	}
}

// refuseExpiring returns an error if a backfill or a run with --until-end is about to write a result that its topic would
// remove at once. A retention.ms in the spec shows that the user has chosen how long results last.
func (p *Pipeline) refuseExpiring(results []stream.Result) error {
	_, isInSpec := p.Plan.Spec.Sink.Config[cluster.RetentionMS]
	if !p.Origin.UntilEnd || isInSpec {
		return nil
	}
	oldest := map[string]int64{} // by topic
	for i := range results {
		r := &results[i]
		middle := r.Start + (r.End-r.Start)/2
		known, isKnown := oldest[r.Sink]
		// A long window of an unset time can begin before 1970, and a short one can end before it.
		isUnset := stream.IsUnset(r.Start) || stream.IsUnset(r.End)
		if !isUnset && (!isKnown || middle < known) {
			oldest[r.Sink] = middle
		}
	}
	var errs []error
	for _, topic := range slices.Sorted(maps.Keys(oldest)) {
		stored, limited := p.history.retention.Load(topic)
		// The minute spares a start that begins with the first window that the sink still keeps (results-expired).
		if !limited || time.Since(time.Unix(0, oldest[topic]))-time.Minute <= stored.(time.Duration) {
			continue
		}
		errs = append(errs, stream.Stopf("topic %s keeps records for only %s (retention.ms), so the broker would delete "+
			"results such as those of %s as soon as they are written. To keep them, run `%s` and try again. To accept "+
			"the loss, set retention.ms in sink.config, which does not change the topic", topic, words.Duration(stored.(time.Duration)),
			cluster.Moment(oldest[topic]), p.Commands.AlterTopic(topic, cluster.RetentionMS+"=-1")))
	}
	return errors.Join(errs...)
}

// warnOfOldResults warns of results that their sinks will remove at once.
//
// The results of a commit come in runs, one for each shard (a set of partitions that are aggregated together), and each
// run is in the order of its windows. So it is enough to check the first result of each run, which is its oldest. A
// result's Start and End are those of its window, in ns since the epoch.
func (p *Pipeline) warnOfOldResults(results []stream.Result) {
	for i := range results {
		r := &results[i]
		beginsRun := i == 0 || r.Start < results[i-1].Start || r.Sink != results[i-1].Sink
		if beginsRun {
			middle := r.Start + (r.End-r.Start)/2
			p.WarnOfRetention(r.Sink, middle)
		}
	}
}

// WarnOfRetention warns, once for each sink, if the sink does not keep results as old as eventTime, which is in ns
// since the epoch. The sink exists by now, so changing sink.config in the spec would no longer change its retention.
func (p *Pipeline) WarnOfRetention(sink string, eventTime int64) {
	stored, limited := p.history.retention.Load(sink)
	if !limited {
		return
	}
	retention := stored.(time.Duration)
	if time.Since(time.Unix(0, eventTime)) <= retention {
		return
	}
	_, warnedBefore := p.history.warned.LoadOrStore(sink, true)
	if warnedBefore {
		return
	}
	oldest := time.Unix(0, eventTime).UTC()
	command := p.Commands.AlterTopic(sink, cluster.RetentionMS+"=-1")
	p.Problems.Mention(finding.Problem(finding.SinkRetention,
		"Sink topic %s keeps records for only %s (retention.ms), but will get results with timestamps as old as "+
			"%s, so the broker will remove results as they are written.", sink, words.Duration(retention), oldest.Format(time.RFC3339)).
		On(sink).
		Do("Lift the limit now, by running the kafka-configs command for each affected sink.").
		Run(command).
		With("sink", sink, "retention", retention, "oldest_record", oldest, "command", command))
}

// TellHistoryDue logs why the last window of an import is not written yet, and when it will be. It is called after each
// step of the worker, and looks at most once per second.
func (p *Pipeline) TellHistoryDue(w *engine.Worker) {
	h := &p.history
	if time.Since(h.dueCheckedAt) < time.Second {
		return
	}
	h.dueCheckedAt = time.Now()

	sink, dueAt := w.HistoryDue() // dueAt is when the window closes, in ns since the epoch, or 0 if no window is waiting.
	// A closing time within a minute of the logged one counts as the same.
	alreadyLogged := dueAt-h.loggedDueAt < int64(time.Minute) && h.loggedDueAt-dueAt < int64(time.Minute)
	// A wait of a few seconds needs no explanation. This also covers a dueAt of 0.
	dueSoon := time.Until(time.Unix(0, dueAt)) < 5*time.Second
	if alreadyLogged || dueSoon {
		return
	}
	h.loggedDueAt = dueAt
	p.Problems.Info(fmt.Sprintf("Old records have stopped arriving, and their last window stays open until %s "+
		"in case more follow.", time.Unix(0, dueAt).UTC().Format(time.RFC3339)),
		"sink", sink,
		"closes_at", cluster.Moment(dueAt),
		"advice", "If the import is complete, stop the workers and run once with --until-end --close-open.")
}
