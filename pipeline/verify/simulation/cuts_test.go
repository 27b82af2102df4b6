package simulation

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// This file plays first starts on logs that have been cut in the ways that mislead the estimate of what was deleted. The
// logs of the other schedules are too short for their first records to lift the warning start-estimated, and begin with
// three old records at most.

const (
	cutEmptied    = "schedules with a partition that was emptied by hand"
	cutShort      = "schedules whose cut log has fewer than 1,000 records"
	cutConvincing = "schedules whose cut log has 1,000 records or more"
	cutExpired    = "schedules whose log was cut by retention.ms"
	cutKeptShort  = "schedules in which a window has lost records, is written, and carries a warning"
	cutHidden     = "schedules in which 1,000 old records hide a loss"
)

// TestCuts plays schedules in which one partition has a long history, and has lost a part of it.
func TestCuts(t *testing.T) {
	report := newReport(t)
	events := []string{cutEmptied, cutShort, cutConvincing, cutExpired, cutKeptShort, cutHidden}
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(15, 300),
		Stored: []uint64{
			97, 151, 164, // start-estimated went by more than the first 1,000 records of a log with transactions
			102,        // the judge expected that a worker waits for an idle partition
			8359, 8579, // the watermark of a replay went by a fast clock, because only its records had open windows
		},
		Events: seeds.From(300, append(events, warningEvents(stream.StartEstimated)...)...),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, func(seed uint64) *script { return drawCutLog(seed, run.Counts) })
			err := report.verdict(run, w)
			if _, ofInexact := w.figures.warnings(); ofInexact.Has(stream.StartEstimated) {
				run.Counts[cutKeptShort]++
			}
			if slices.Contains(w.allowed, allowance.OldRecordsAtCut) {
				run.Counts[cutHidden]++
			}
			return err
		},
	})
}

func drawCutLog(seed uint64, counts map[string]int) *script {
	d := newDice(seed, 121)
	s := draw(seed)
	counts[s.drawCut(d)]++
	if s.retention != 0 {
		counts[cutExpired]++
	}
	if d.chance(30) {
		s.drawRollups(d, true)
	}
	s.judging.by = judgeOfRollups
	return s
}

// drawCut gives the first partition a new log, and returns the event that says what is left of it at the start:
//
//	records in order | cut | an upload of old records | records in order | start | records in order
func (s *script) drawCut(d dice) (event string) {
	src := s.sources[0]
	*src = source{id: src.id}
	s.polls = 200
	cutAt := s.t0 - d.between(10*sec, 25*sec)
	kept := pick(d, 30, 30, 700, 1100, 1500) // about so many records are between the cut and the start
	uploaded := pick(d, 0, 0, 5, 20, 100, convincingRecords-1, convincingRecords)
	if uploaded > 100 {
		kept = 30
	}
	f := feed{from: cutAt - 20*sec, until: cutAt, gap: 500 * ms, disorder: int64(s.spec.Window.Grace), garbage: pick(d, 0, 0, 1)}
	s.write(d, src, f)
	cutOffset := int64(len(src.entries))
	s.upload(d, src, cutAt, uploaded)
	f.from = cutAt
	f.until = s.t0 - sec
	f.gap = (f.until - f.from) / int64(kept)
	f.transactional = d.chance(25)
	s.write(d, src, f)
	f.from = f.until
	f.until = s.t0 + 15*sec
	f.gap = 500 * ms
	f.transactional = false
	s.write(d, src, f)
	s.settleQuiet()
	cutOffset = min(cutOffset, src.stable(s.t0)) // A device with an outage may hold the log up.

	switch d.IntN(5) {
	case 0:
		src.trims = []trim{{offset: src.stable(s.t0)}}
		return cutEmptied
	case 1, 2:
		s.retention = s.retentionThatExplains(src, cutOffset)
	}
	src.trims = []trim{{offset: cutOffset}}
	if (noticedStart{topic: src.id.Topic, kept: src.entries[cutOffset:src.stable(s.t0)]}).firstRecordsUntil(s, true) == never {
		return cutShort
	}
	return cutConvincing
}

// upload appends records that are up to half a minute old, all at one moment. Their timestamps are as old, so that the
// upload misleads a reader whether or not a field holds the event time.
func (s *script) upload(d dice, src *source, at int64, records int) {
	p := &producer{dice: d, s: s, to: src}
	oldest := at - d.between(10*sec, 30*sec)
	for i := range int64(records) {
		e := entry{at: max(at, p.last()), time: oldest + i*5*sec/int64(records), schema: 1, a: p.value(), b: nan}
		p.enrich(&e)
		e.stamp = e.time
		p.append(e)
	}
}

// retentionThatExplains returns a retention under which the records before an offset have expired by the start, and so
// have those that the other partitions have lost. It is 0 if there is none.
func (s *script) retentionThatExplains(long *source, offset int64) int64 {
	newest := none
	for _, src := range s.sources {
		end := src.begin(never)
		if src == long {
			end = offset
		}
		for _, e := range src.entries[:end] {
			newest = max(newest, e.stamp)
		}
	}
	return max(s.t0-newest, 0)
}
