package backfill

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file carries out, at the end of a backfill with --overwrite, the decision about each stored result that the run has
// not yielded (absences.go). It collects the tombstones and the copies with a warning that are to be written.
//
// A result that stays beside the new results of its window has its records twice in the sink. So it is handed to the
// backfills of later stages, which must not add it up (stageleftovers.go).
//
// The run remembers only a hash of each stored result, so the topics are read a second time if any is left. An updates
// topic is the companion of a sink that gets every version of a result.

// settlement collects what is to be done about the results that the run has not yielded.
type settlement struct {
	absences   *absences
	out        *outputs
	sink       *sinkContents // Its inSink has only the results that the run has not yielded.
	versions   *versions
	tombstones tombstoner
	handover   *Handover

	withdrawals map[resultID]*withdrawal // by the id of the result in the sink
	inOrder     []*withdrawal            // the same, in the order in which the results were read
	copies      map[resultID]*withdrawal // the kept results that are written again with a warning
}

func newSettlement(j *judge, absent *absences, handover *Handover) *settlement {
	return &settlement{
		absences:    absent,
		out:         j.out,
		sink:        j.sink,
		versions:    j.versions,
		tombstones:  tombstoner{marker: j.marker, partitionCounts: j.out.partitionCounts, ungrouped: absent.outcomes.ungrouped},
		handover:    handover,
		withdrawals: map[resultID]*withdrawal{},
		copies:      map[resultID]*withdrawal{},
	}
}

// collect reads the sinks and then the updates topics, and fills in the settlement.
func (s *settlement) collect(ctx context.Context) error {
	if !s.sink.inSink.isEmpty() {
		if err := s.out.reread(ctx, s.sink.offsetsRead, &s.sink.withdrawn, s.sink.formerIDs, s.noteInSink); err != nil {
			return err
		}
	}
	if s.absences.facts.run.WithdrawsUpdates() { // Otherwise no decision changes these topics, so they need not be read.
		var noFormerIDs map[string]bool
		if err := s.out.reread(ctx, s.versions.offsetsRead, &s.versions.withdrawn, noFormerIDs, s.noteInUpdates); err != nil {
			return err
		}
	}
	for _, pending := range s.inOrder {
		s.tombstones.complete(pending)
	}
	return nil
}

// noteInSink is called for each version of a result in a sink. r has the topic, key, shard and window of its record.
func (s *settlement) noteInSink(record *kgo.Record, r *stream.Result) {
	id := s.out.ids.idInSink(record)
	existing, isLeft := s.sink.inSink.lookUp(id)
	if !isLeft {
		return
	}
	stored := unyielded{inSink: existing.stored(), carried: existing.warnings &^ existing.addedWarnings}
	stored.inSink.IsOfFormerID = cluster.WriterOf(record) != s.out.task.Plan.Spec.Identity()

	d := s.absences.decide(r, stored)
	switch d.Sink.Action {
	case decision.Withdraw:
		w := s.withdrawalOf(id)
		w.inSink = withTombstone(w.inSink, s.tombstones.tombstoneFor(record, r))
		w.includesUpdates = d.Updates.Action == decision.Withdraw
		return
	case decision.Write:
		// The versions of a partition come in the order of their offsets, so the copy of the last one prevails.
		mayBeLast := record.Partition == existing.Partition || existing.Partition == noPartition
		if mayBeLast {
			copied := copyWithWarnings(record, existing, s.absences.rejectionsIn(r))
			s.copies[id] = &withdrawal{inSink: []*kgo.Record{copied}}
		}
	}

	if s.sink.excuses[id] == decision.None {
		s.sink.excuses[id] = d.Excuse
	}
	if s.countsTwice(r, d.Excuse) {
		s.handover.addLeftover(record)
	}
}

// countsTwice reports whether a later stage must not add up a result that stays in the sink with some excuse, or None.
func (s *settlement) countsTwice(r *stream.Result, excuse decision.Reason) bool {
	facts := s.absences.facts
	if facts.plan.Spec.Window.Spans != nil {
		return false // A span that was not computed again may be right, and says nothing about those that overlap it.
	}
	isCertain := excuse == decision.None && !facts.isCutShort // --max-lateness may have hidden its records.
	return isCertain || s.absences.outcomes.current.overlap(r, periodOf(r))
}

// noteInUpdates is like noteInSink for an updates topic. All sinks have been read before.
func (s *settlement) noteInUpdates(record *kgo.Record, r *stream.Result) {
	r.Sink, _ = s.out.task.Plan.Spec.Updates.SinkOf(record.Topic)
	fullID := cluster.ResultIDOf(record)
	fullID.Sink = r.Sink
	id := s.out.ids.idOf(fullID, r.Shard)

	if isDecided := s.withdrawals[id] != nil; !isDecided {
		// A result that was computed, or that stays in the sink, has had its decision for both topics.
		if s.absences.outcomes.yielded[id] || s.sink.inSink.has(id) {
			return
		}
		existing := s.out.provenanceOf(record)
		d := s.absences.decide(r, unyielded{inUpdates: existing.stored(), carried: existing.warnings})
		if d.Updates.Action != decision.Withdraw {
			return
		}
		s.withdrawalOf(id).includesUpdates = true
	}
	if w := s.withdrawals[id]; w.includesUpdates {
		w.inUpdates = withTombstone(w.inUpdates, s.tombstones.tombstoneFor(record, r))
	}
}

// withdrawalOf returns the withdrawal of a result, and begins one if there is none.
func (s *settlement) withdrawalOf(id resultID) *withdrawal {
	if s.withdrawals[id] == nil {
		s.withdrawals[id] = &withdrawal{}
		s.inOrder = append(s.inOrder, s.withdrawals[id])
	}
	return s.withdrawals[id]
}
