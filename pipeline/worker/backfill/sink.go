package backfill

import (
	"cmp"
	"context"
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file finds which results of a run's windows the sinks have already, and who wrote them.
//
// Each result of aggrun has headers with the id of its pipeline and the end of its window. A result of a backfill also
// has a header with its provenance: the version of the spec, and how many records it was computed from (provenance.go).
// The traits say what a kind of run has to know (traits.go). Times are nanoseconds since the epoch.

// sinkContents is what a run knows about the results that the sinks had at its start.
type sinkContents struct {
	ids identifier
	// inSink has the results of the run's windows that the sinks had at the start. A result is removed once it has been
	// computed and its commit has succeeded. So those that are left at the end have no counterpart in this run.
	inSink provenances
	// formers has the results of former shards (movedkeys.go).
	formers formerResults
	// valueHashes has the hashes of the results in inSink that a backfill of this spec has written. It is empty unless the
	// run compares values (values.go).
	valueHashes map[resultID]uint64
	// storedResults has the number of results in each window. It is empty unless the run compares values (identical.go).
	storedResults map[totalsKey]int
	// excuses has the results in inSink that may be right even if this run does not yield them (leftovers.go). It is
	// empty unless the run replaces results in the sinks, and settle.go adds to it.
	excuses map[resultID]decision.Reason
	// conflicts shows which windows have results with other groups or sizes. It is empty unless the run finds overlaps.
	conflicts conflicts
	// ranked has the number of results in each window, by windowID. It is empty unless the plan has top.
	ranked map[resultID]int
	// hasOtherTime has the results that were written under another sink.time. It is empty unless the run replaces results.
	hasOtherTime map[resultID]bool
	// totals has the number of records in each window. It is empty unless the run compares totals (totals.go).
	totals windowTotals
	// hadFutureRecords counts the results in each window whose last version carries future-records (future.go).
	hadFutureRecords map[totalsKey]int
	// formerIDs has the other pipelines whose results count as those of this one, as they do after a change of its id.
	formerIDs map[string]bool
	// history has the windows that have ever had results (labels.go).
	history sinkHistory

	offsetsRead cluster.Ranges      // where all this was found
	withdrawn   cluster.Withdrawals // the tombstones in these offsets
}

// precedingOffsets is how many offsets a backfill reads before the run's windows. The timestamp of a result is the middle
// of its window, so an earlier and longer window can reach into the range from before it.
const precedingOffsets = 100

// readSinks returns the results that the sinks have of the run's windows, each with the provenance of its last record.
// Withdrawn results count as missing. For a --sink, it fails unless a backfill of this very spec has written all results.
func readSinks(ctx context.Context, out *outputs, facts *scanFacts) (*sinkContents, error) {
	offsetsBefore := int64(0)
	if out.task.traits.judgesSink {
		offsetsBefore = precedingOffsets
	}
	toRead, err := out.offsetsOfResults(ctx, out.windows.bySink(), offsetsBefore)
	if err != nil {
		return nil, err
	}

	// The sinks are read a second time if the first reading finds that it has admitted results which are withdrawn.
	var reader *sinkReader
	var withdrawn cluster.Withdrawals
	read := func() error {
		reader = newSinkReader(out, facts, &withdrawn)
		return out.task.readRanges(ctx, stepSink, maps.Clone(toRead), func(r *kgo.Record) error { return reader.noteRecord(ctx, r) })
	}
	if err := withdrawn.Read(read, read); err != nil {
		return nil, err
	}
	if reader.refusal != nil {
		return nil, reader.refusal
	}
	contents := reader.contents
	contents.offsetsRead = toRead
	contents.withdrawn = withdrawn
	contents.formers.markReplaced(&contents.inSink)
	if out.task.traits.judgesSink {
		// This comes last, so that it includes what retention has removed in the meantime.
		contents.history.losses, err = findLosses(ctx, out.task, out.task.sinks())
	}
	return contents, err
}

// sinkReader fills in a sinkContents during one reading of the sinks.
type sinkReader struct {
	out           *outputs
	task          *task
	plan          *planner.Plan
	facts         *scanFacts
	windowsBySink map[string]*windowRange
	withdrawn     *cluster.Withdrawals // the tombstones that this reading or an earlier one has met
	// windowEndOf returns the end of a record's window if the record counts as a result of this plan, and otherwise None,
	// which is in no range. It also recognizes the same results from another writer, but has to decode them for that.
	windowEndOf func(context.Context, *kgo.Record) (int64, error)

	contents *sinkContents
	refusal  error // why a backfill must not write to this --sink, or nil
}

func newSinkReader(out *outputs, facts *scanFacts, withdrawn *cluster.Withdrawals) *sinkReader {
	t := out.task
	return &sinkReader{
		out:           out,
		task:          t,
		plan:          t.Plan,
		facts:         facts,
		windowsBySink: out.windows.bySink(),
		withdrawn:     withdrawn,
		windowEndOf:   preflight.NewJudge(t.Plan, t.Cluster, t.Schemas, t.Known, t.Topics),
		contents: &sinkContents{
			ids:              out.ids,
			formers:          formerResults{byID: map[resultID]formerResult{}, presentShards: map[string]bool{}},
			valueHashes:      map[resultID]uint64{},
			storedResults:    map[totalsKey]int{},
			excuses:          map[resultID]decision.Reason{},
			conflicts:        newConflicts(out.ids),
			ranked:           map[resultID]int{},
			hasOtherTime:     map[resultID]bool{},
			totals:           windowTotals{},
			hadFutureRecords: map[totalsKey]int{},
			formerIDs:        map[string]bool{},
			history:          sinkHistory{ends: periods{}, others: periods{}},
		},
	}
}

// noteRecord takes note of the next record of a sink.
func (s *sinkReader) noteRecord(ctx context.Context, r *kgo.Record) error {
	run := &s.task.traits
	windows := s.windowsBySink[r.Topic]
	if closes, isOurs := records.WindowEnd(r, s.plan.Spec.Identity()); isOurs && run.writesSink {
		s.contents.history.note(s.plan, resultOf(r, closes))
	}
	if !s.withdrawn.Admit(r) {
		return nil
	}
	if run.findsOverlaps {
		s.contents.conflicts.noteRecord(r, windows)
	}

	// Tombstones, and records whose headers name another window, are skipped without decoding.
	writer := cluster.WriterOf(r)
	headerEnd, hasHeaderEnd := records.WindowEnd(r, writer)
	isOfOtherWindow := hasHeaderEnd && !windows.hasWindowEnd(headerEnd)
	if isOfOtherWindow || len(r.Value) == 0 {
		return nil
	}
	hasOtherWriter := writer != s.plan.Spec.Identity()
	if hasOtherWriter && !run.judgesSink {
		return nil
	}
	windowEnd, err := s.windowEndOf(ctx, r)
	if err != nil || !windows.hasWindowEnd(windowEnd) {
		return err
	}
	if hasOtherWriter {
		s.contents.history.note(s.plan, resultOf(r, windowEnd))
		s.contents.formerIDs[writer] = true
	}

	existing := s.out.provenanceOf(r)
	if !run.usesLiveSink && existing.SpecVersion != s.task.specVersion {
		s.refusal = stream.Stopf("%s already has results of these windows, from a worker or from another "+
			"version of the spec. Choose another --sink, or delete the topic. To repair the sink of the spec, use "+
			"--only-missing or --overwrite instead", r.Topic)
		return nil // A tombstone may follow.
	}
	s.noteVersion(ctx, r, windowEnd, existing)
	return nil
}

// noteVersion takes note of a record that is a version of a result of the run's windows, and has the provenance next.
func (s *sinkReader) noteVersion(ctx context.Context, r *kgo.Record, windowEnd int64, next provenance) {
	c := s.contents
	shard := records.ShardOf(r)
	_, sizeSeconds := cluster.WindowOf(r)
	fullID := stream.NewResultID(r.Topic, c.ids.keyInSink(r), windowEnd, sizeSeconds)
	id := c.ids.idOf(fullID, shard)

	// If the sink has grown, the versions of a result are in several partitions, and an earlier one may be read later.
	last := next
	isLast := true
	previous, isKnown := c.inSink.lookUp(id)
	if isKnown {
		last, isLast = lastVersion(previous, next)
	} else if s.plan.Spec.Top != nil {
		c.ranked[c.ids.windowID(fullID)]++
	}
	if !last.mayStay(isKnown) {
		last.recordHash = 0
	} else if isLast && s.out.comparison != nil {
		last.recordHash = hashOfRecord(r)
	}
	c.inSink.set(id, last)
	if s.plan.ShardsByKey() {
		c.formers.note(id, shard, last)
	}

	window := c.ids.totalsKeyOf(fullID, shard)
	if s.task.comparesTotals() {
		c.totals.replace(s.task.specVersion, window, previous, last)
	}
	if last.warnings.Has(stream.FutureRecords) {
		c.hadFutureRecords[window]++
	}
	if previous.warnings.Has(stream.FutureRecords) {
		c.hadFutureRecords[window]--
	}
	if s.out.comparison != nil && !isKnown {
		c.storedResults[window]++
	}
	if !isLast {
		return
	}

	if s.out.comparison != nil && last.SpecVersion == s.task.specVersion {
		c.valueHashes[id] = s.out.comparison.Hash(ctx, r)
	}
	if s.task.traits.replaces && s.task.traits.writesSink { // The warnings at the end of the backfill need these.
		// For aggrun, records under two settings of sink.time are versions of one result. A database that upserts by time
		// takes them for two.
		if records.SinkTimeOf(r) == cmp.Or(s.plan.Spec.Sink.Time, spec.SinkTimeMiddle) {
			delete(c.hasOtherTime, id)
		} else {
			c.hasOtherTime[id] = true
		}
		if excuse := s.facts.excuseFor(resultOf(r, windowEnd)); excuse != decision.None {
			c.excuses[id] = excuse
		}
	}
}
