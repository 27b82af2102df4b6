package page

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// Detail is one pipeline.
type Detail struct {
	Head
	Name, About string
	dashboard.Verdict
	Problems []problem
	Notes    []problems.Problem
	Outlook  outlook.List    // the windows that will carry a warning
	Warned   outlook.Written // the windows that were written with one
	Counted  string          // since when the counts and Warned are
	Figures  []Figure
	Exports  *exports // nil if the pipeline has no export
	Plots    *Plots
	Next     *Next
	Restart  string // what a restart of the plotted shard would do; "": it has no snapshot
	Revises  string // how far revisions are behind; "": it makes none
	Ledger   []Entry
	Sum      Entry
	Rows     []Entry // the account of rows, if records hold several objects
	RowSum   Entry
	Came     string
	Lost     []Lost
	Letters  string // where dead letters are; "": there are none
	Events   []Moment
	Parts    Parts
	Spec     string
	Short    bool // the spec fits beside the plot
	Sink     string
	Prefix   string // the common prefix that the names of source topics leave out
}

// Figure is a number with its name.
type Figure struct {
	Name, Value string
	Look        bool
}

// None reports whether the figure is 0, and need not stand out.
func (f Figure) None() bool { return f.Value == "0" }

// Entry is a line of the account.
type Entry struct{ Name, Count, More string }

// Lost is a reason why records are in no result.
type Lost struct {
	Count, Text, Example string
	More, Repair         string // the next step and its command, unless an active problem gives them

	code finding.Code
}

// Moment is something that happened.
type Moment struct {
	Time             time.Time
	Clock, Ago, Text string
	Detail, Code     string // shown on request
	Key              string // identifies its element across refreshes
	Times            int
	Look             bool // it is a warning or an error

	event problems.Event
}

func (p *Pages) detail(ctx context.Context, s *standing, q url.Values, now time.Time) *Detail {
	d := &Detail{
		Head: p.head(q, now),
		Name: s.Name, About: s.Plan.Spec.Description, Verdict: s.Verdict, Spec: s.Written, Short: fitsBeside(s.Written), Sink: s.Plan.Spec.Sink.Topic,
	}
	d.Title, d.Alert, d.Up = s.Name, s.Grade.Alarm(), q.Get("pipeline")
	if d.About == "" {
		d.About = "statistics for " + sourcesOf(s.Plan) + ", " + windowText(s.Plan.Spec.Window) + rollupsText(s.Plan)
	}
	if d.Grade == dashboard.Well && d.More == "" && s.Windows > 0 && s.Delay != 0 {
		d.More = fmt.Sprintf("The latest results were written %s after their window ended.", dashboard.Span(s.Delay))
	}
	d.Problems = s.problems(now)
	d.Notes = s.Notes
	d.Outlook = s.outlook()
	d.Warned = s.WarnedWindows
	d.Counted = d.Since
	if !s.CountedSince.IsZero() {
		d.Counted = clock(s.CountedSince, now)
	}
	d.Exports = s.exports(q)
	d.Prefix = s.topicPrefix()
	d.Events = eventsOf(s, now)
	d.lost(s, now)
	if len(s.Worker.Shards) > 0 {
		d.figures(s)
		d.Plots = p.plots(ctx, s, q, now)
		d.Self = link(q, "field", d.Plots.Measure.Name, "series", d.Plots.Series)
		sink, topic, _ := strings.Cut(d.Plots.Series, " ")
		shard := s.shardOf(sink, topic)
		d.Next, d.Restart = s.next(withSink(shard, sink), now), s.restartText(shard, now)
		d.Sink = sink
		d.Plots.Settled = s.isSettled(shard, sink)
		d.Parts, d.Revises = s.parts(q, now), s.revisionsText(now)
	}
	if len(s.Counts) > 0 {
		d.account(s)
	}
	return d
}

// windowText says for what there are results.
func windowText(w spec.Window) string {
	switch {
	case w.Spans != nil:
		return "for each span of " + w.Spans.Topic()
	case w.Session > 0:
		return "for each session, with an inactivity gap of " + dashboard.Span(w.Session)
	case w.Timezone != nil:
		return "every " + w.Length() + " in " + w.Timezone.String()
	case w.Unit != "":
		return "every " + w.Length()
	}
	return "every " + dashboard.Span(w.Advance)
}

// sourcesOf names the topics that a pipeline reads, as the spec does.
func sourcesOf(p *planner.Plan) string {
	var all []string
	for _, source := range p.Spec.Sources {
		if source.Regex != "" {
			all = append(all, "/"+source.Regex+"/")
		}
		all = append(all, source.Topics...)
	}
	return words.List(all, 3)
}

func (d *Detail) figures(s *standing) {
	unit := ""
	if s.sum.Further > 0 {
		unit = " rows"
	}
	behind := s.delayed && s.watermark > dashboard.BehindAfter && !dashboard.Quiet(s.Pipeline, s.slow)
	// The counts are totals since the start, so they stand out only while they grow and something is wrong.
	alarm := s.Grade.Alarm()
	d.Figures = []Figure{
		{"records per second", dashboard.Short(s.Rate), false},
		{"consumer lag", dashboard.Short(float64(s.Lag)), behind && s.Lag > 0 && s.reading > dashboard.BehindAfter},
		{"watermark delay", age(s.watermark), behind},
		{"late" + unit, dashboard.Short(float64(s.sum.Late)), alarm && s.Recent.Late > 0},
		{"filtered" + unit, dashboard.Short(float64(s.sum.Rows().Filtered)), false},
		s.deadLettered(),
	}
}

// deadLettered uses the same count as the table of outcomes, because Letters can be one commit ahead of it. Late records
// have their own row in that table, so the label says when they are included.
func (s *standing) deadLettered() Figure {
	look := s.Grade.Alarm() && s.Recent.Bad > 0
	if s.Plan.Spec.Late == spec.LateDeadLetter && s.sum.Late+s.sum.LatePartial > 0 {
		return Figure{"dead-lettered, including late", dashboard.Short(float64(s.Letters)), look}
	}
	return Figure{"dead-lettered", dashboard.Short(float64(s.sum.Records().Bad)), look}
}

// lost says which records are in no result, and why.
func (d *Detail) lost(s *standing, now time.Time) {
	for i := range s.Losses {
		l := &s.Losses[i]
		example := fmt.Sprintf("Last seen %s ago, for example in topic %s, partition %d, offset %s",
			dashboard.Seconds(now.Sub(l.Last)), l.Example.Partition.Topic, l.Example.Partition.ID, words.Number(l.Example.Offset))
		lost := Lost{Count: words.Number(l.Records), Text: words.Capital(l.What), code: l.Code}
		// A problem covers only its own episode, so the command for all losses is shown as well if it is another one.
		command := l.NextCommand()
		isExplained := slices.ContainsFunc(s.Problems, func(p problems.Problem) bool { return p.Code == l.Code && p.First().Command == command })
		if !isExplained {
			lost.More = l.Advice
			lost.Repair = command
		}
		if !isExplained && l.Example.Reason != "" {
			example += ": " + l.Example.Reason
		}
		lost.Example = example
		if s.sum.Further > 0 {
			lost.Count = many(int(l.Rows), "row")
			lost.Example = fmt.Sprintf("This affects %s. %s", many(int(l.Records), "record"), example)
		}
		d.Lost = append(d.Lost, lost)
	}
	if s.Letters > 0 && (s.Plan.Spec.OnError == spec.OnErrorDeadLetter || s.Plan.Spec.Late == spec.LateDeadLetter) {
		d.Letters = s.Plan.DeadLetter()
	}
}

// shardOf returns the shard of a series, or the one whose windows wait longest.
func (s *standing) shardOf(sink, topic string) *engine.ShardStatus {
	found := s.slow
	for i := range s.Worker.Shards {
		shard := &s.Worker.Shards[i]
		if withSink(shard, sink).Sink != sink {
			continue
		}
		for j := range shard.Partitions {
			if shard.Partitions[j].Topic == topic {
				return shard
			}
		}
		if found == s.slow && withSink(s.slow, sink).Sink != sink {
			found = shard
		}
	}
	return found
}

// isSettled reports whether a shard has nothing left to write to a sink. That is unknown if other workers write to it too.
func (s *standing) isSettled(shard *engine.ShardStatus, sink string) bool {
	ofSink := withSink(shard, sink)
	hasAllShards := ofSink.Sink == sink && s.Plan.Spec.Shard != spec.ShardPartition
	return hasAllShards && ofSink.Due == stream.None && dashboard.Quiet(s.Pipeline, shard)
}

// lagOf returns how many records of a partition are to be read.
func (s *standing) lagOf(q *engine.PartitionStatus) int64 { return status.Lag(q, s.Logs) }
