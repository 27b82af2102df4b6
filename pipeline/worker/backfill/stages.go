package backfill

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// This file handles sources that are the sinks of another pipeline, which is called an earlier stage. Its results are
// the inputs of this one. A backfill of that stage appends results that replace earlier ones, and tombstones that
// withdraw them. Only the last version of each result must count, and none of a withdrawn one.
//
// For example, the earlier stage wrote the minute from 12:00 at offset 7, and its backfill wrote that minute again at
// offset 950. The scan, which is the first reading of the source, notes that offset 7 is replaced. When the hour from
// 12:00 is computed, it then counts offset 950 and skips offset 7.

// input is a result or a tombstone of an earlier stage.
type input struct {
	id        resultID     // All versions of a result have the same one, whoever has written them.
	window    *inputWindow // If its writer has been renamed, this becomes the window of the successor (renames.go).
	writtenIn *inputWindow // the window of its own writer
	keyHash   uint64
	partition *scannedPartition
	eventTime int64 // the time by which this pipeline puts the record into a window, in ns; only set if isInWindows

	version cluster.Version
	label   stream.Rewrite

	isTombstone  bool
	isInWindows  bool // it has a row whose time is in the run's windows
	counts       bool // that row also passes the where filter
	isHandedOver bool // the backfill of its stage has found it to be a leftover (stageleftovers.go)
}

// isRewrite reports whether a run that replaces the results of a window has written the input.
func (in *input) isRewrite() bool {
	return in.label == stream.RewritesWindow || in.label == stream.RewritesChanges
}

func (in *input) inShard() cluster.ShardVersion {
	return cluster.ShardVersion{Version: in.version, Shard: in.window.shard}
}

// inputWindow is a window of one shard of an earlier stage. All inputs of a window share one pointer to it.
type inputWindow struct {
	topic, writer, shard string
	start, closes        int64 // in nanoseconds since the epoch
	isSession            bool
	isSpan               bool // This is known only of the pipelines that are loaded.
}

// exactInputID is like input.id, but tells writers and shards apart, and sessions of different lengths.
func exactInputID(r *kgo.Record) resultID {
	id := cluster.ResultIDOf(r)
	id.Sink += " " + cluster.WriterOf(r) + " " + records.ShardOf(r)
	return compactID(id)
}

// stageInputs is what a scan has found out about the inputs. All times are event times of this pipeline, in nanoseconds
// since the epoch, and each list of them ascends. The zero value has no inputs.
type stageInputs struct {
	topics []string // the source topics in which the scan has found any, sorted
	// replacedTimes has, for each sink, the times of the inputs that later records replace or withdraw.
	replacedTimes map[string][]int64
	// leftoverTimes has, for each sink, the times of the inputs that are leftovers (stageleftovers.go).
	leftoverTimes map[string][]int64
	// predecessors has the former ids of earlier stages under which any of these leftovers were written (renames.go).
	predecessors map[string]bool
	// rewrittenTimes has, for each source topic, the times of the inputs that are replaced or withdrawn, or that a
	// backfill, a revision run or a worker that has started over has written.
	rewrittenTimes map[string][]int64
	// lastRewritten has the offset of the last such record in each partition, whatever its window is.
	lastRewritten map[stream.Partition]int64
}

// inputReader collects the inputs during a scan, and decides at its end which of them count.
type inputReader struct {
	plan            *planner.Plan
	sourceTopics    []string
	partitionCounts cluster.PartitionCounts // of these topics
	writers         []*planner.Plan         // the plans of all loaded pipelines
	handover        *Handover               // It may be nil.

	inputs       []input                      // those that matter for the windows
	inputWindows map[inputWindow]*inputWindow // their windows
	stageTopics  map[string]bool              // the topics in which any input was found
	liveWindows  map[shardWriter]liveWindows  // which windows the workers of their writers have written (renames.go)
	found        stageInputs                  // It is filled in by resolve.
}

func newInputReader(src Source, partitionCounts cluster.PartitionCounts) *inputReader {
	return &inputReader{
		plan:            src.Plan,
		sourceTopics:    src.Topics.Names(),
		partitionCounts: partitionCounts,
		writers:         src.Known.Writers,
		handover:        src.Handover,
		inputWindows:    map[inputWindow]*inputWindow{},
		stageTopics:     map[string]bool{},
		liveWindows:     map[shardWriter]liveWindows{},
		found: stageInputs{
			replacedTimes:  map[string][]int64{},
			leftoverTimes:  map[string][]int64{},
			predecessors:   map[string]bool{},
			rewrittenTimes: map[string][]int64{},
			lastRewritten:  map[stream.Partition]int64{},
		},
	}
}

// note remembers the results and tombstones of earlier stages among some records. b is the decoded
// form of these records, and p is their partition.
//
// It goes through the records rather than the rows of b, because a record also replaces an earlier one if it has no row.
func (s *inputReader) note(p *scannedPartition, batch []*kgo.Record, b *stream.Batch) {
	passesFilter := sync.OnceValue(func() []float64 { return s.filterOf(b) })
	for _, r := range batch {
		if !cluster.IsResult(r) {
			continue
		}
		s.stageTopics[r.Topic] = true

		in := s.inputOf(r)
		in.partition = p
		s.noteLiveWindow(r, &in)
		row, hasRow := slices.BinarySearch(b.Offsets, r.Offset)
		if hasRow && p.windows.holdsTime(b.Times[row]) {
			passes := passesFilter()
			in.isInWindows = true
			in.eventTime = b.Times[row]
			in.counts = passes == nil || passes[row] == 1
		}
		if in.isInWindows || in.version.Replaces || in.isTombstone { // Any other record has no effect on the windows.
			in.window = s.windowOf(r)
			in.writtenIn = in.window
			s.inputs = append(s.inputs, in)
		}
	}
}

// filterOf returns 1 for each row of a batch that passes the where filter, or nil if its source has none.
func (s *inputReader) filterOf(b *stream.Batch) []float64 {
	plan := s.plan
	sourceIndex, _ := plan.SourceOf(b.Partition.Topic)
	source := plan.Sources[sourceIndex]
	if source.Where == nil {
		return nil
	}
	deriver := source.NewDeriver()
	deriver.Derive(b)
	return deriver.Pass()
}

// inputOf returns what a record says about itself, apart from its window.
func (s *inputReader) inputOf(r *kgo.Record) input {
	fullID := cluster.ResultIDOf(r)
	if fullID.Key == cluster.WriterOf(r) {
		fullID.Key = "" // The key of a result without groups changes with the id of its pipeline.
	}
	if cluster.RecordedWindowOf(r).IsSession() {
		// Late records may have moved the start of the session. It still has the records of the old session with the
		// same end, so it replaces that one, whatever their lengths are.
		fullID.Length = 0
	}
	return input{
		id:           compactID(fullID),
		keyHash:      maphash.Bytes(idSeed, r.Key),
		version:      cluster.VersionOf(r, s.partitionCounts[r.Topic]),
		label:        labelOf(r),
		isTombstone:  records.IsWithdrawal(r),
		isHandedOver: s.handover.hasLeftover(r),
	}
}

// windowOf returns the window of a result or a tombstone.
func (s *inputReader) windowOf(r *kgo.Record) *inputWindow {
	writer := cluster.WriterOf(r)
	closes, _ := records.WindowEnd(r, writer)
	result := resultOf(r, closes)
	window := inputWindow{
		topic:     r.Topic,
		writer:    writer,
		shard:     result.Shard,
		start:     result.Start,
		closes:    closes,
		isSession: result.After > 0,
	}
	if s.inputWindows[window] == nil {
		shared := window
		shared.isSpan = slices.ContainsFunc(s.writers, func(p *planner.Plan) bool {
			return p.Spec.Identity() == writer && p.Spec.Window.Spans != nil
		})
		s.inputWindows[window] = &shared
	}
	return s.inputWindows[window]
}

// resolve decides which inputs must not count, and finds the leftovers among the others. It is called after the
// scan, because the versions of a result are in several partitions if their topic has grown.
func (s *inputReader) resolve() stageInputs {
	s.joinRenamedWriters()
	slices.SortFunc(s.inputs, func(a, b input) int {
		return cmp.Or(
			cmp.Compare(a.id.closesMillis, b.id.closesMillis),
			cmp.Compare(a.id.hash, b.id.hash),
			cmp.Compare(a.window.writer, b.window.writer),
			cmp.Compare(a.version.Partition, b.version.Partition),
			cmp.Compare(a.version.Offset, b.version.Offset),
		)
	})
	var standing []*input
	for rest := s.inputs; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].id == rest[0].id {
			n++
		}
		standing = append(standing, s.resolveWriters(rest[:n])...)
		rest = rest[n:]
	}
	for _, times := range s.found.replacedTimes {
		slices.Sort(times) // replacedIn searches these event times of one sink's replaced records.
	}
	s.noteRewrittenInputs()
	s.noteLeftoverInputs(standing)
	s.found.topics = slices.Sorted(maps.Keys(s.stageTopics))
	return s.found
}

// noteRewrittenInputs fills in s.found.rewrittenTimes and s.found.lastRewritten, once it is known which inputs are replaced.
func (s *inputReader) noteRewrittenInputs() {
	for i := range s.inputs {
		in := &s.inputs[i]
		if in.version.Replaces || in.isTombstone {
			id := stream.Partition{Topic: in.window.topic, ID: in.version.Partition}
			s.found.lastRewritten[id] = max(s.found.lastRewritten[id], in.version.Offset)
		}
		if in.isInWindows && (in.version.Replaces || in.partition.isReplaced(in.version.Offset)) {
			s.found.rewrittenTimes[in.window.topic] = append(s.found.rewrittenTimes[in.window.topic], in.eventTime)
		}
	}
	for _, times := range s.found.rewrittenTimes {
		slices.Sort(times)
	}
}

// resolveWriters returns those of some records with the same id that stand. The records are sorted by their writers, each
// of which replaces only its own results, even in a sink that it shares.
func (s *inputReader) resolveWriters(all []input) (standing []*input) {
	for rest := all; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].window.writer == rest[0].window.writer {
			n++
		}
		standing = append(standing, s.resolveVersions(rest[:n])...)
		rest = rest[n:]
	}
	s.warnOfRivals(standing)
	return standing
}

// resolveVersions notes which records of one result are withdrawn or replaced, and returns the others. The records are
// sorted by partition and offset.
func (s *inputReader) resolveVersions(all []input) (standing []*input) {
	var versions []*input // those that are not withdrawn
	for i := range all {
		in := &all[i]
		withdrawsIt := func(other input) bool {
			return other.isTombstone && other.window.start == in.window.start && other.inShard().Withdraws(in.inShard())
		}
		switch {
		case in.isTombstone:
		case slices.ContainsFunc(all, withdrawsIt):
			s.noteReplaced(in)
		default:
			versions = append(versions, in)
		}
	}
	for _, in := range versions {
		last := s.lastReplacement(versions, in.window.shard)
		isReplaced := last != nil && (in.partition != last.partition || in.version.Offset < last.version.Offset)
		if isReplaced {
			s.noteReplaced(in)
		} else {
			standing = append(standing, in)
		}
	}
	return standing
}

// lastReplacement returns the last of those versions of a result that replace the others of a shard, or nil if there is
// none. If they are in several partitions and their order is undecided, it warns of that.
func (s *inputReader) lastReplacement(versions []*input, shard string) *input {
	var candidates []*input // the last one of each partition
	for _, in := range slices.Backward(versions) {
		isOfNewPartition := len(candidates) == 0 || candidates[len(candidates)-1].partition != in.partition
		if in.version.Replaces && isOfNewPartition && cluster.SharesShard(in.window.shard, shard) {
			candidates = append(candidates, in)
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	last := candidates[0]
	for _, in := range candidates[1:] {
		if isLater, _ := in.version.After(last.version); isLater {
			last = in
		}
	}
	for _, in := range candidates {
		if isLater, isDecided := in.version.After(last.version); isLater || !isDecided {
			s.warnOfUncertain(in)
			s.warnOfUncertain(last)
		}
	}
	return last
}

// warnOfUncertain gives windows-uncertain to the windows of an input of which it is not known whether it should count.
func (s *inputReader) warnOfUncertain(in *input) {
	if in.counts {
		uncertain := warned.Range{Warning: stream.WindowsUncertain, From: in.eventTime, To: in.eventTime + 1}
		uncertain.Offset = warned.NotReplayed
		in.partition.warn(s.plan, uncertain)
	}
}

// noteReplaced notes that an input must not count, because it is replaced or withdrawn.
func (s *inputReader) noteReplaced(in *input) {
	if !in.isInWindows {
		return
	}
	p := in.partition
	if p.replacedOffsets == nil {
		p.replacedOffsets = map[int64]bool{}
	}
	p.replacedOffsets[in.version.Offset] = true
	sink := s.plan.Sink(in.window.topic)
	s.found.replacedTimes[sink] = append(s.found.replacedTimes[sink], in.eventTime)
}

// isReplaced reports whether a later record replaces or withdraws the one at an offset. It is called for every row, so
// it avoids the lookup in the usual case that nothing is replaced.
func (p *scannedPartition) isReplaced(offset int64) bool {
	return p.replacedOffsets != nil && p.replacedOffsets[offset]
}

// replacedIn returns how many inputs in the window of a result of a plan were replaced or withdrawn, in any group. Each
// of them may have changed the values of the result while it left the count as it was.
func (in *stageInputs) replacedIn(plan *planner.Plan, r *stream.Result) int {
	return countBetween(in.replacedTimes[sinkOf(plan, r)], TimesIn(plan, r))
}

// TimesIn returns the event times in the window of a result. The end of a session is the time of its last record.
func TimesIn(plan *planner.Plan, r *stream.Result) engine.Gap {
	if plan.Spec.Window.Kind() == spec.KindSessions {
		return engine.Gap{From: r.Start, To: r.End + 1}
	}
	return engine.Gap{From: r.Start, To: r.End}
}

// countBetween returns how many of some ascending times are in a period.
func countBetween(times []int64, period engine.Gap) int {
	first, _ := slices.BinarySearch(times, period.From)
	end, _ := slices.BinarySearch(times, period.To)
	return max(end-first, 0)
}

// sinkOf returns the sink of a result of a plan, even if r.Sink names the updates topic that accompanies it.
func sinkOf(plan *planner.Plan, r *stream.Result) string {
	if isForUpdatesTopic := r.Status != 0; isForUpdatesTopic { // Only these are marked as partial, final or revised.
		sink, _ := plan.Spec.Updates.SinkOf(r.Sink)
		return sink
	}
	return r.Sink
}
