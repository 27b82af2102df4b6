package backfill

import (
	"context"
	"log/slog"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file has what a caller gives to a backfill, and what it gets back. The live pipeline is the one that workers
// run while the backfill computes its old windows. An updates topic is the companion of a sink that gets every version
// of a result.

// Mode says what a backfill does about the results that its sink has.
type Mode int

// The modes.
const (
	// Elsewhere writes to a sink that is not the live one (--sink). That sink must have no results of these windows,
	// except those of a backfill of the same spec.
	Elsewhere Mode = iota
	// OnlyMissing writes the results that the live sink lacks, and keeps those that it has (--only-missing).
	OnlyMissing
	// Overwrite also replaces the results that the live sink has, unless a backfill of the same spec has computed them
	// with the same values, or from more records (--overwrite).
	Overwrite
	// revising is the mode of a revision run (revise.go). It writes only to the updates topics, and not to the sink.
	revising
)

// Request says what to backfill.
type Request struct {
	// From and To are event times. The windows that lie entirely between them are computed, or the sessions that
	// overlap them. A zero From means the beginning of the logs.
	From, To time.Time
	Mode     Mode
	// Lateness limits the search for late records: the scan ends at the first record whose timestamp is this long
	// after the end of the last window, which is usually To. If it is 0, the scan continues to the ends of the logs.
	Lateness time.Duration
	// Withdraw asks for a tombstone for each existing result that the spec no longer yields. It needs the mode Overwrite.
	Withdraw bool
	// Topics has the globs of --topic. The caller applies them when it finds Source.Topics.
	Topics []string
	// Progress is called often, always by one goroutine. It may be nil.
	Progress func(Progress)
}

// Progress says how far a step of a backfill has come.
type Progress struct {
	Pipeline    string // the name of the pipeline
	Step        string // a text for the user, such as "1/3 scanning the source"
	Done, Total int64  // how many offsets the step has read, and how many it has to read
}

// The steps of a backfill, in their order.
const (
	stepScan    = "1/3 scanning the source"
	stepSink    = "2/3 reading the sink"
	stepCompute = "3/3 computing windows"
)

// Report says what a backfill of one pipeline has done.
type Report struct {
	Pipeline string   // the name of the pipeline
	Sinks    []string // the topics that its results go to
	// From is the start of the first window that has records, and To is the end of the last one. Both are zero if no
	// window has records.
	From, To time.Time
	Records  int64 // the records that were aggregated in these windows
	Bad      int64 // the scanned records that cannot be used, which may be from outside these windows
	Written  int64 // the results that were written to the sinks
	Replaced int64 // those of Written that replace a result in the sink
	Fewer    int64 // those of Replaced that have fewer records than the result that they replace
	Present  int64 // the results that were not written, because the sink has them
	Revised  int64 // the results that were written to updates topics
	// Withdrawn counts the results that got a tombstone, in a sink, in an updates topic or in both.
	Withdrawn int64
	// LeftOut says why no window was computed. It is "" if some were, or if the windows merely have no records.
	LeftOut string
}

// Source is a pipeline that has passed the checks of a start, with its connections.
type Source struct {
	Plan    *planner.Plan    // the plan that PlanOf has returned
	Topics  preflight.Topics // the source topics, each with its sink
	Known   preflight.Known  // the settings of the process; its Group is the consumer group of the live pipeline
	Cluster *cluster.Client
	Schemas *cluster.Schemas
	Log     *slog.Logger
	// FirstStages looks at the pipelines whose results the plan reads. It may be nil.
	FirstStages func(context.Context) (FirstStages, error)
	// Handover is shared by the backfills of one command. It is nil in a revision run and in a dry run.
	Handover *Handover
}
