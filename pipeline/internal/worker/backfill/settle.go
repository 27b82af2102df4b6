package backfill

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file decides, at the end of a backfill with --overwrite, what becomes of each existing result that the run has
// not yielded. Such a result is one of these:
//
//   - It lies in a window that was kept or skipped, or it has an excuse (leftovers.go). It may be right, and stays.
//   - Otherwise it is a leftover. With --withdraw it gets a tombstone (withdraw.go), and without the flag it stays.
//
// A result that stays beside the new results of its window has its records twice in the sink. So it is handed to the
// backfills of later stages, which must not add it up (stageleftovers.go).
//
// The run remembers only a hash of each existing result, so the topics are read a second time if any is left. An
// updates topic is the companion of a sink that gets every version of a result.

// outcomes says what the run has done with the windows that it has computed.
type outcomes struct {
	current   periods // the windows whose results are now in the sink
	kept      periods // the windows in which it has left some result unwritten, to protect the existing ones
	estimated periods // the windows whose results carry start-estimated
	crowded   periods // the windows whose results carry too-many-groups
	// totals has the sum of the counts in each current window.
	totals map[totalsKey]int64
	// sessions has the bounds of the sessions that are now in the sink, by group. It is empty for other windows.
	sessions map[groupID][]engine.Gap
	// yielded has all computed results. It is filled only if results are withdrawn from updates topics.
	yielded map[resultID]bool
	// ungrouped has the current windows, by windowOf. It is filled only if results are withdrawn, and the spec has no
	// groups.
	ungrouped map[resultID]bool
}

// windowOf returns the id of a result without its key.
func windowOf(r *stream.Result) resultID {
	id := stream.IDOf(r)
	id.Key = ""
	return compactID(id)
}

func newOutcomes() outcomes {
	return outcomes{
		current:   periods{},
		kept:      periods{},
		estimated: periods{},
		crowded:   periods{},
		totals:    map[totalsKey]int64{},
		sessions:  map[groupID][]engine.Gap{},
		yielded:   map[resultID]bool{},
		ungrouped: map[resultID]bool{},
	}
}

// noteOutcome takes note of the i-th result of a commit that has succeeded. It must be called before accountFor, which
// removes the result from c.inSink.
func (c *Client) noteOutcome(commit *engine.Commit, i int) {
	j := c.job
	r := &commit.Results[i]
	if j.request.Mode != Overwrite {
		return
	}
	id := j.sinkID(r)
	if c.withdrawsUpdates() {
		c.outcomes.yielded[id] = true
		c.outcomes.yielded[j.formerID(r)] = true
	}
	if j.isLeadIn(r) || !j.isRequested(r) {
		return
	}

	existing, isInSink := c.inSink.lookUp(id)
	isWithheld := c.sinkNeeds(r, existing, isInSink) && !c.writesToSink(r)
	if c.wouldHarm[i] || isWithheld {
		c.outcomes.kept.add(r, periodOf(r))
		return
	}
	c.outcomes.current.add(r, periodOf(r))
	if j.request.Withdraw && !j.hasGroups() {
		c.outcomes.ungrouped[windowOf(r)] = true
	}
	c.outcomes.totals[j.totalsKeyOf(stream.IDOf(r), r.Shard)] += r.Count
	if r.Warnings.Has(stream.TooManyGroups) {
		c.outcomes.crowded.add(r, periodOf(r))
	}
	if r.Warnings.Has(stream.StartEstimated) {
		c.outcomes.estimated.add(r, periodOf(r))
	}
	if j.hasSessionWindows() {
		group := groupID{sink: r.Sink, key: r.Key}
		c.outcomes.sessions[group] = append(c.outcomes.sessions[group], engine.Gap{From: r.Start, To: r.End})
	}
}

func (c *Client) withdrawsUpdates() bool {
	return c.job.request.Withdraw && c.job.Plan.Spec.Updates.Enabled()
}

// settlement collects what is to be done about the results that the run has not yielded.
type settlement struct {
	*Client
	withdrawals map[resultID]*withdrawal // by the id of the result in the sink
	inOrder     []*withdrawal            // the same, in the order in which the results were read

	// These are for the windows with rejected records (rejected.go).
	hasRefusedGroups bool                     // the engine has refused some record for its group
	earlierTotals    map[totalsKey]int64      // the sum of the counts that each had before the backfills of this spec
	copies           map[resultID]*withdrawal // the kept results that are written again with a warning (kept.go)
}

// newSettlement begins a settlement. w is the worker that has finished.
func (c *Client) newSettlement(w *engine.Worker) (*settlement, error) {
	s := &settlement{
		Client:           c,
		withdrawals:      map[resultID]*withdrawal{},
		hasRefusedGroups: w.Losses()[engine.Grouping].Records > 0,
		earlierTotals:    map[totalsKey]int64{},
		copies:           map[resultID]*withdrawal{},
	}
	if !c.inSink.isEmpty() && s.hasRejections() {
		if err := s.readEarlierTotals(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// SettleLeftovers withdraws the leftovers if the request says so, and tells later stages of those that stay. It is
// called when the worker has finished.
func (c *Client) SettleLeftovers(w *engine.Worker, to Withdrawer) error {
	if c.job.request.Mode != Overwrite {
		return nil
	}
	s, err := c.newSettlement(w)
	if err != nil {
		return err
	}
	if !c.inSink.isEmpty() {
		if err := s.read(maps.Clone(c.offsetsRead), &c.withdrawn, s.noteInSink); err != nil {
			return err
		}
	}
	if c.withdrawsUpdates() {
		if err := s.read(maps.Clone(c.versions.offsetsRead), &c.versions.withdrawn, s.noteInUpdates); err != nil {
			return err
		}
	}
	for _, pending := range s.inOrder {
		pending.complete(c.job)
	}
	if err := c.withdraw(to, s.inOrder, &c.report.Withdrawn); err != nil {
		return err
	}
	if err := c.withdraw(to, slices.Collect(maps.Values(s.copies)), &c.markedResults); err != nil {
		return err
	}
	for id := range s.withdrawals {
		c.inSink.remove(id)
	}
	return nil
}

// read calls note for the results of this pipeline in some ranges, including those under its former ids, unless they have
// been withdrawn before.
func (s *settlement) read(
	ranges cluster.Ranges, withdrawn *cluster.Withdrawals, note func(*kgo.Record, *stream.Result),
) error {
	const noProgress = ""
	return s.job.readRanges(s.ctx, noProgress, ranges, func(record *kgo.Record) error {
		writer := cluster.WriterOf(record)
		closes, isResult := records.WindowEnd(record, writer)
		isOurs := writer == s.job.Plan.Spec.Identity() || s.formerIDs[writer]
		if isResult && isOurs && len(record.Value) > 0 && !withdrawn.Hides(record) {
			note(record, resultOf(record, closes))
		}
		return nil
	})
}

// noteInSink decides about a record of a sink, which is the result r.
func (s *settlement) noteInSink(record *kgo.Record, r *stream.Result) {
	j := s.job
	id := j.idInSink(record)
	existing, isLeft := s.inSink.lookUp(id)
	if !isLeft {
		return
	}
	reason := s.finalExcuseFor(r, existing.warnings&^existing.addedWarnings)
	hasPresentID := cluster.WriterOf(record) == j.Plan.Spec.Identity()
	if reason == noExcuse && j.request.Withdraw && hasPresentID {
		w := s.withdrawalOf(id)
		w.inSink = withTombstone(w.inSink, s.tombstoneFor(record, r))
		return
	}
	if reason == perhapsRejected && hasPresentID && j.marksKeptResults() {
		s.noteKept(id, record, r)
	}
	if s.excuses[id] == noExcuse {
		s.excuses[id] = reason
	}
	if hasPresentID {
		s.ownLeftovers[id] = true
	}

	// A span that was not computed again may be right, and says nothing about those that overlap it.
	if j.Plan.Spec.Window.Spans != nil {
		return
	}
	isCertain := reason == noExcuse && len(j.unscanned) == 0 // --max-lateness may have hidden its records.
	if isCertain || s.outcomes.current.overlap(r, periodOf(r)) {
		j.Handover.addLeftover(record)
	}
}

// noteInUpdates decides about a record of an updates topic, which is the result r. All sinks have been read before.
func (s *settlement) noteInUpdates(record *kgo.Record, r *stream.Result) {
	j := s.job
	if cluster.WriterOf(record) != j.Plan.Spec.Identity() {
		return
	}
	r.Sink, _ = j.Plan.Spec.Updates.SinkOf(record.Topic)
	fullID := cluster.ResultIDOf(record)
	fullID.Sink = r.Sink
	id := j.idOf(fullID, r.Shard)
	if s.withdrawals[id] == nil {
		existing := j.provenanceOfRecord(record)
		mayBeNewer := j.mayBeNewerThanScan(r, existing)
		staysInSink := s.inSink.has(id)
		if s.outcomes.yielded[id] || staysInSink || mayBeNewer || s.finalExcuseFor(r, existing.warnings) != noExcuse {
			return
		}
	}
	w := s.withdrawalOf(id)
	w.inUpdates = withTombstone(w.inUpdates, s.tombstoneFor(record, r))
}

// mayBeNewerThanScan is about a group that a revision has added, and that the sink has never had. If it is of this spec, it
// may be newer than the scan of the source, unless something other than a lack of records can explain why the run has not
// yielded it.
func (j *Job) mayBeNewerThanScan(r *stream.Result, existing provenance) bool {
	canVanish := planner.Open(j.Plan).LeavesOutResults() || j.replacedRecordsIn(r) > 0
	return existing.SpecVersion == j.specVersion && !canVanish
}

func (s *settlement) withdrawalOf(id resultID) *withdrawal {
	if s.withdrawals[id] == nil {
		s.withdrawals[id] = &withdrawal{}
		s.inOrder = append(s.inOrder, s.withdrawals[id])
	}
	return s.withdrawals[id]
}

// finalExcuseFor is like Job.excuseFor, but also knows what the run has done with the window of an existing result.
// carried has the warnings with which that result was computed.
func (s *settlement) finalExcuseFor(r *stream.Result, carried stream.Warnings) excuse {
	j := s.job
	if s.outcomes.kept.overlap(r, periodOf(r)) || j.hasLeftoverInputs(r) {
		return inKeptWindow
	}
	if _, hasFormer := s.standingFormer(r); hasFormer && r.Shard != "" && s.mayLackShard(r) {
		return perhapsRemoved // Its tombstone would withdraw the former version too.
	}
	if reason := j.excuseFor(r); reason != noExcuse {
		return reason
	}
	if s.outcomes.estimated.overlap(r, periodOf(r)) {
		return perhapsRemoved
	}
	if j.hasSessionWindows() && !s.isInCurrentSession(r) && !j.computesAllSessionsAround(r) {
		return atEdgeOfRange
	}
	if s.mayBeOfRejected(r, carried) {
		return perhapsRejected
	}
	return noExcuse
}

// isInCurrentSession reports whether an existing result lies within a session of its group that the run has yielded, as
// it does if late records have extended it or joined it to another.
func (c *Client) isInCurrentSession(r *stream.Result) bool {
	const rounding = 1e3 // The bounds of an existing result are known to a microsecond.
	return slices.ContainsFunc(c.outcomes.sessions[groupID{sink: r.Sink, key: r.Key}], func(session engine.Gap) bool {
		return session.From <= r.Start+rounding && r.End-rounding <= session.To
	})
}
