package declared

import (
	"errors"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/truncation"
)

// This file puts records with wrong clocks where logs are cut, and says what a reader can still tell about the records
// that are gone. Say that a log has lost its records up to 20 s, and now begins with one that is dated an hour ago,
// followed by those of 21 s, 22 s and so on. The span from 15 s to 25 s has to be skipped all the same.

const (
	stragglerAtCut = "sampled logs that begin with a straggler"
	futureAtCut    = "sampled logs that begin with a future timestamp"
)

// addOutliers changes a third of the worlds. It cuts one of their logs before the pipeline starts, unless retention
// will do so during the run. Outliers replace the records at each cut, and some others, where retention may cut later.
func (w *world) addOutliers(d dice, expires bool) {
	if !d.oneIn(3) {
		w.isSampled = !d.oneIn(4)
		return
	}
	w.outliers = true
	w.isSampled = true
	if len(w.removed) == 0 && !expires {
		id := w.ids[d.IntN(len(w.ids))]
		w.removed[id] = d.Int64N(int64(len(w.logs[id])/3 + 1))
	}
	for _, id := range w.ids {
		log := w.logs[id]
		for offset := range log {
			isCut := offset > 0 && int64(offset) == w.removed[id]
			if isCut || expires && d.oneIn(10) {
				misdate(d, log[offset:min(offset+1+d.IntN(3), len(log))])
			}
		}
	}
	w.markDuplicates()
}

// misdate dates some records an hour ahead, or long before all spans.
func misdate(d dice, records []record) {
	for i := range records {
		r := &records[i]
		r.future = d.oneIn(4)
		r.straggler = !r.future
		at := r.appended + int64(time.Hour)
		if r.straggler {
			at = epoch - int64(time.Minute) - d.upTo(int64(time.Hour))
		}
		r.rows = []row{{at: at}}
		r.meant = 0
	}
}

// outwaitStragglers lets more time pass than any straggler is behind. If most of the few records that a worker has read
// live are stragglers, it takes their age for the usual delay, and silence closes the last spans that much later.
func (s *schedule) outwaitStragglers() error {
	if !s.outliers {
		return nil
	}
	s.now += int64(2 * time.Hour)
	for lastResult := s.now; s.now < lastResult+60*second; s.now += second {
		before := len(s.results)
		if err := errors.Join(s.step(0), s.step(1)); err != nil {
			return err
		}
		if len(s.results) > before {
			lastResult = s.now
		}
	}
	return nil
}

// sampler is a broker whose records can be read by a start, as those of a real one can.
type sampler struct{ *broker }

// searchable returns the logs as a start sees them. In some worlds without outliers, a start gets only the first
// timestamp of a log, which is what aggrun falls back on if it cannot read the first records.
func (b *broker) searchable() checkpoint.Log {
	if b.isSampled {
		return sampler{b}
	}
	return b
}

// Retention makes the sampler a checkpoint.Retainer. The topics promise to keep their records, and are cut by hand.
func (sampler) Retention(string) int64 { return 0 }

func (s sampler) Sample(ranges map[stream.Partition]checkpoint.Range, _ func(stream.Partition) bool) (map[stream.Partition]checkpoint.Sample, error) {
	all := map[stream.Partition]checkpoint.Sample{}
	for id, offsets := range ranges {
		records := s.logs[id][offsets.From:offsets.To]
		var sample checkpoint.Sample
		for _, r := range records {
			sample.Timestamps = append(sample.Timestamps, r.timestamp())
		}
		all[id] = sample
		switch {
		case records[0].straggler:
			s.seen[stragglerAtCut]++
		case records[0].future:
			s.seen[futureAtCut]++
		}
	}
	return all, nil
}

// noteDoubt notes what a log shows now, whether or not the start reads it. A log grows, so an early start may see only
// outliers where a later one sees through them.
func (b *broker) noteDoubt(id stream.Partition) {
	cut := place{id, b.logStart(id)}
	if !b.isSampled || cut.offset == 0 {
		return
	}
	var times []int64
	for _, r := range b.logs[id][cut.offset:b.end(id).High] {
		times = append(times, r.timestamp())
	}
	b.doubts[cut] = max(b.doubts[cut], truncation.Doubted(times, b.grace, b.now+clocksDiffer))
}

// isPlainlyCut reports whether a log begins with an ordinary record from the start of a span on. If the span has lost a
// record then, it has to be skipped, so no warning excuses it.
func (b *broker) isPlainlyCut(id stream.Partition, s span) bool {
	first := b.logs[id][b.removed[id]]
	return s.start <= first.timestamp() && !first.future
}

// doubtedAtCuts is doubtedBy for a start that reads the first records, so that a future timestamp excuses no span.
func (b *broker) doubtedAtCuts(id stream.Partition) int64 {
	latest := b.doubts[place{id, b.removed[id]}]
	for _, first := range b.searched[id] {
		latest = max(latest, b.doubts[place{id, first}])
	}
	return latest
}
