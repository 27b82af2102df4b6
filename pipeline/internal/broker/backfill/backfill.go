// Package backfill computes old windows beside a live pipeline, with the same engine and membership.
//
//	Request -> windows of each shard -> scan of the source -> Job
//	Job, membership -> results in the sink -> Client -> engine.Worker
//
// Two things differ from a live run. First, no record is late. A scan reads the source once, and notes
// for each offset the earliest event time that is still to come (scan.go). The engine takes that as its
// watermark, so windows close as early as they can, and never too early.
//
// Second, the sink is the only state. Each membership reads which results the sink has (sink.go), and its
// Client leaves these out of the commits (client.go). So it needs no checkpoint that could be stale after
// a kill, a change of the spec, or the deletion of the sink. All backfills of a pipeline share one
// transactional id, and a membership takes it over before it reads the sink. So nobody adds to what it has found.
package backfill

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// Mode says what a backfill does about the results that its sink has.
type Mode int

// The modes.
const (
	Elsewhere   Mode = iota // the sink is not the live one, and has no other results of these windows
	OnlyMissing             // they stay
	Overwrite               // they are written again
	revising                // they stay, and only the updates topics are written (revise.go)
)

// Request says what to backfill.
type Request struct {
	From, To time.Time // a zero From is the beginning of the logs
	Mode     Mode
	Lateness time.Duration  // the scan ends at the first timestamp that is so long after To; 0: at the ends of the logs
	Progress func(Progress) // called often, by one goroutine
}

// Progress says how far a step has come.
type Progress struct {
	Pipeline    string
	Step        string
	Done, Total int64 // offsets
}

// The steps of a backfill, in their order.
const (
	stepScan    = "1/3 scanning the source"
	stepSink    = "2/3 reading the sink"
	stepCompute = "3/3 computing windows"
)

// Report says what a backfill of one pipeline has done.
type Report struct {
	Pipeline string
	Sinks    []string
	From, To time.Time // of the first and the last window that have records; zero if there is none
	Records  int64     // in these windows
	Bad      int64     // among the records that were scanned
	Written  int64     // results
	Replaced int64     // those of them that replace one in the sink
	Fewer    int64     // those of them that have fewer records than the one that they replace
	Present  int64     // results that were not written, since the sink has them
	Revised  int64     // results that were written to updates topics
	LeftOut  string    // why no window was computed, unless it is for a lack of records
}

// Source is a pipeline that has passed the checks of a start.
type Source struct {
	Plan    *planner.Plan
	Topics  preflight.Topics
	Known   preflight.Known // its Group is the live one
	Cluster *cluster.Client
	Schemas *cluster.Schemas
	Log     *slog.Logger
}

// Job is a backfill whose source is scanned. It implements member.Backfill.
type Job struct {
	Source
	request           Request
	onlyShard         string // the only one; "": all
	specVersion       uint32 // of the spec
	startedAt         int64  // ns
	incompleteThrough int64  // retention has removed records before it, ns; None
	partitions        map[stream.Partition]*scannedPartition
	unscanned         cluster.Ranges     // not scanned, because of Request.Lateness
	replacedTimes     map[string][]int64 // by sink: the event times of the source records that were replaced, ascending

	firstSamples     map[string]int64 // by shard: the FirstSample of the live pipeline
	writeAfterBySink map[string]int64 // by sink: windows that end by then are not written

	rules            checkpoint.Rules   // of the plan, with the heads of the logs that have been read
	firstWindowTimes map[string][]int64 // by sink: an event time in the first complete window of each truncated log (counts.go)

	longerLeadIns map[string]int64     // by shard: how long before its windows it is scanned, if that is longer than usual
	lookBacks     map[string]*lookBack // by shard, if the plan takes differences
	beginnings    *windows.Beginnings
	doubts        map[groupID][]windows.Doubt

	dedupIncomplete bool // retention may have removed rows that the first records of the windows repeat

	badRecords          int64
	firstBadReason      string // of the first bad record
	hasBadRecordInRange bool   // the timestamp of a bad record is in the windows
	hasUsableRecord     bool   // some record was neither bad nor left out, in the windows or not
}

func newJob(src Source, request Request, now int64, leads map[string]int64) *Job {
	return &Job{
		Source: src, request: request, specVersion: checkpoint.ResultVersion(src.Plan.Fingerprint, src.Plan.Spec.Sink), startedAt: now, incompleteThrough: stream.None,
		partitions: map[stream.Partition]*scannedPartition{}, unscanned: cluster.Ranges{}, replacedTimes: map[string][]int64{}, writeAfterBySink: map[string]int64{}, firstWindowTimes: map[string][]int64{},
		longerLeadIns: leads, lookBacks: map[string]*lookBack{}, beginnings: windows.NewBeginnings(planner.Open(src.Plan)), doubts: map[groupID][]windows.Doubt{},
	}
}

// Scan finds the windows to be computed, and their records.
func Scan(ctx context.Context, src Source, request Request) (*Job, error) {
	return scanShard(ctx, src, request, "")
}

func scanShard(ctx context.Context, src Source, request Request, shard string) (*Job, error) {
	j := newJob(src, request, time.Now().UnixNano(), map[string]int64{})
	j.onlyShard = shard
	if err := j.checkElsewhere(ctx); err != nil {
		return j, err
	}
	err := j.scanOnce(ctx)
	for err == nil && j.collectDoubts() {
		src.Log.Info("some series need earlier samples: scanning again from further back", "before", words.Duration(time.Duration(slices.Max(slices.Collect(maps.Values(j.longerLeadIns))))))
		j = newJob(src, request, j.startedAt, j.longerLeadIns)
		j.Log = slog.New(slog.DiscardHandler) // the first scan has given the warnings
		err = j.scanOnce(ctx)
		j.Log = src.Log
	}
	return j, err
}

// scanOnce is one scan.
func (j *Job) scanOnce(ctx context.Context) error {
	unread, err := j.locate(ctx)
	if err == nil {
		err = j.scanSource(ctx, unread)
	}
	if err == nil && j.request.Mode != revising && j.offsetsToRead() == 0 && (j.hasBadRecordInRange || j.badRecords > 0 && !j.hasUsableRecord) {
		err = stream.Stopf("the windows have no usable record, and %d records cannot be used: %s", j.badRecords, j.firstBadReason)
	}
	return err
}

// offsetsToRead is the number of offsets that a membership reads.
func (j *Job) offsetsToRead() (n int64) {
	for _, l := range j.partitions {
		n += l.offsets.To - l.offsets.From
	}
	return n
}

// Positions implements member.Backfill. A partition that is newer than the scan has nothing to be read.
func (j *Job) Positions(asked []stream.Partition) (positions []checkpoint.Position) {
	for _, id := range asked {
		l := j.partitions[id]
		if l == nil {
			l = &scannedPartition{windows: &windowRange{computeAfter: stream.None, writeAfter: stream.None}}
		}
		positions = append(positions, checkpoint.Position{
			Carry: j.initialCarry(id, l.windows), Partition: id, Offset: l.offsets.From, Stop: l.offsets.To, Epoch: -1, Incomplete: stream.None,
			End: stream.End{Stable: l.offsets.To, High: l.offsets.To, Asked: j.startedAt},
			Checkpoint: checkpoint.Checkpoint{
				Fingerprint: j.Plan.Fingerprint, Replay: l.offsets.From,
				Largest: stream.None, Closed: l.windows.computeAfter, Skipped: l.windows.computeAfter, Forgotten: stream.None, Sections: j.sessionSections(l.windows),
			},
		})
		if l.offsets.From < l.offsets.To {
			positions[len(positions)-1].Checkpoint.Sections[checkpoint.SectionUnique] = l.dedupSection
		}
	}
	return positions
}

// reportProgress reports a step, unless that has no name.
func (j *Job) reportProgress(step string, done, total int64) {
	if j.request.Progress != nil && step != "" {
		j.request.Progress(Progress{j.Plan.Spec.Name, step, done, total})
	}
}
