package preflight

import (
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Known is what Check takes from its caller: the settings of the process, and what has happened in it.
type Known struct {
	// Commands builds the commands that findings recommend.
	Commands advice.Commands
	Group    string          // the consumer group
	Writers  []*planner.Plan // all plans that are loaded
	Start    *spec.Start     // in place of the spec's
	Accept   bool            // accept commits that are not aggrun's
	KeepOpen bool            // --keep-open-windows
	FromSink bool            // if the group has lost its offsets, begin after the results that sinks have
	UntilEnd bool
	Backfill bool // old windows are computed beside the group, so nothing continues from its commits
	Limits   Limits
	Log      *slog.Logger // only for long waits and debug lines; all else is in the report

	CompleteFrom *int64 // as in checkpoint.Origin
	// BackfillFrom is the event time at which a backfill begins, which is zero for the beginning of the logs. It is nil
	// for a command that recomputes windows without writing them.
	BackfillFrom *time.Time

	// Selects limits a command to some source topics, of which it has either all or none for each sink. The checks ask
	// nothing about the others. It may be nil.
	Selects func(pipeline, topic string) bool

	// Sample is about how many of the last records of each topic the report is to have. If it is not
	// 0, the report also has what a worker finds out only after it has joined its group.
	Sample int64
	Reload bool         // with Sample: a running worker only asks whether the plan could start
	State  state.Loader // with Sample: reads the state topic if the spec has changed; may be nil

	Memory     *Memory                   // of earlier checks; nil: there were none
	Running    *Running                  // nil: the pipeline starts
	Began      time.Time                 // when it first started in this process; zero: it has not
	Present    map[stream.Partition]bool // as in the origin of the last start
	Joined     bool                      // it has been a member of its group
	Committed  bool                      // it has committed, so the flags that are meant for one start have done their work
	ReadDenied bool                      // a broker has denied a fetch
}

// Limits are how long things may take.
type Limits struct {
	ListAge time.Duration // of the list of topics
	// Registry limits the wait for one subject, since the trouble may be with it alone. Progress renews the limit, except
	// in the checks that only warn.
	Registry time.Duration
	Schema   time.Duration // until a registry has to know a schema that a record has
}

// Running is a pipeline that has started, and looks for new topics.
type Running struct {
	Topics   []string // those that are read, sorted
	Excluded Topics   // at its start
	Origin   checkpoint.Origin
}

// reads reports whether a topic is read already.
func (k Known) reads(topic string) bool {
	if k.Running == nil {
		return false
	}
	_, ok := slices.BinarySearch(k.Running.Topics, topic)
	return ok
}

// IsSelected reports whether Known.Selects leaves a source topic to a plan.
func (k Known) IsSelected(plan *planner.Plan, topic string) bool {
	return k.Selects == nil || k.Selects(plan.Spec.Name, topic)
}

// origin decides where topics without a commit begin.
func (k Known) origin(plan *planner.Plan) checkpoint.Origin {
	if k.Running != nil {
		o := k.Running.Origin
		o.StartGiven = true // its state is its own, and no sign of lost offsets
		return o
	}
	o := checkpoint.Origin{
		Start: plan.Spec.Start, Now: time.Now().UnixNano(), UntilEnd: k.UntilEnd,
		AcceptOffsets: k.Accept && !k.Committed, KeepOpen: k.KeepOpen && !k.Committed,
		StartGiven:   k.Start != nil || k.FromSink || k.Joined || k.Committed,
		CompleteFrom: k.CompleteFrom,
		Present:      k.Present, // topics that an earlier start excluded begin where the spec says, too
	}
	if k.Start != nil {
		o.Start = *k.Start
	}
	if !k.Began.IsZero() && (o.Start.Kind == spec.StartLatest || o.Start.Kind == spec.StartAgo) {
		o.Start = spec.Start{Kind: spec.StartTime, Time: k.Began.Add(-o.Start.Ago)} // no record since then is skipped
	}
	return o
}

// Memory is what the checks of a pipeline keep for the next ones. One check uses it at a time.
type Memory struct {
	read    map[string]*Topic        // the topics that the process has read, with their schemas
	mixed   map[string]bool          // the patterns that match a topic of original records
	skipped map[skippedTopic]content // the topics that patterns match and do not take

	unreadable unreadableRecords // those at which a replay has stopped
}

// NewMemory returns the memory of a pipeline that has not been checked yet.
func NewMemory() *Memory {
	return &Memory{
		read: map[string]*Topic{}, mixed: map[string]bool{}, skipped: map[skippedTopic]content{}, unreadable: unreadableRecords{},
	}
}

// Reads notes that the process reads a topic from now on.
func (m *Memory) Reads(t *Topic) {
	m.read[t.Name] = &Topic{Name: t.Name, Partitions: t.Partitions, Schemas: t.Schemas, Key: t.Key}
}
