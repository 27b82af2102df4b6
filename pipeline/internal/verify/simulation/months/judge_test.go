package months

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file judges the results. Each is judged when it is committed, so whatever excuses it was named beforehand.

// deployment is a version of the spec that was started.
type deployment struct {
	version
	plan    *planner.Plan
	outputs []output
	began   int64
}

func (d *deployment) computes(m meaning) bool {
	return slices.ContainsFunc(d.outputs, func(o output) bool { return o.meaning == m })
}

// named is what starts have said about the windows of a size. Each time is the end of the last window that is meant.
type named struct {
	skipped   int64
	mixed     int64            // of two rules of which rows count
	oldLimits int64            // they lack what these have refused
	left      int64            // they lack the part of a topic that has left
	lacks     map[string]int64 // results without a value, as the running version calls them
	baselines int64            // series have forgotten the readings before it
}

// written is a window in a sink.
type written struct {
	start, end int64
	by         *deployment
	totals     [3]float64 // count, sum(v) and increase(c), of all groups
	plain      bool       // its records allow only these totals, and none was refused or read late
}

type judge struct {
	*source
	*diary
	history []*deployment
	named   [2]named
	written [2][]written
	audited [2]int // records
}

// since returns the versions that have run since a time.
func (j *judge) since(t int64) []*deployment {
	return j.history[max(sort.Search(len(j.history), func(i int) bool { return j.history[i].began >= t })-1, 0):]
}

func (j *judge) between(start, end int64) []*record {
	search := func(t int64) int {
		return sort.Search(len(j.records), func(i int) bool { return j.records[i].at >= t })
	}
	return j.records[search(start):search(end)]
}

// deployed notes that a version has started. A topic that it lacks is owed only as far as the group has read it.
func (j *judge) deployed(d *deployment, newGroup bool) {
	for size := range j.named {
		j.named[size].lacks = map[string]int64{}
	}
	if len(j.history) == 0 || j.history[len(j.history)-1] != d {
		d.began, j.history = j.now, append(j.history, d)
	}
	for _, id := range j.partitions(secondTopic) {
		for _, r := range j.logs[id].records {
			if d.second {
				r.owed = cmp.Or(r.owed, j.now)
			} else if !r.read || newGroup {
				r.owed = 0
			}
		}
	}
}

// startsAt notes that the operator has asked for the windows from a time on.
func (j *judge) startsAt(t int64) {
	for size := range j.named {
		_, end := j.history[len(j.history)-1].window(size, t-1)
		j.named[size].skipped = max(j.named[size].skipped, end)
	}
}

// ends returns the end of the last window in each sink that has one.
func (j *judge) ends() map[string]int64 {
	ends := map[string]int64{}
	for size, all := range j.written {
		if len(all) > 0 {
			ends[sinks[size]] = all[len(all)-1].end
		}
	}
	return ends
}

// hear notes what a start has named.
func (j *judge) hear(size int, pos *checkpoint.Position) {
	n := &j.named[size]
	n.skipped = max(n.skipped, pos.Incomplete)
	for _, name := range pos.Lacks.Results {
		n.lacks[name] = max(n.lacks[name], pos.Lacks.Through)
	}
	if pos.Carry.Baselines != "" {
		n.baselines = max(n.baselines, pos.Carry.Closed, pos.Checkpoint.Closed)
	}
	for _, r := range j.between(0, pos.Partial) {
		r.unread[size] = r.unread[size] || r.gone && r.partition == pos.Partition
	}
	t := pos.Takeover
	if t == nil {
		return
	}
	switch t.Fate {
	case checkpoint.Mixed:
		n.mixed = max(n.mixed, t.OpenThrough)
	case checkpoint.OldLimits:
		n.oldLimits = max(n.oldLimits, t.OpenThrough)
	}
}

// take judges the results of a commit.
func (j *judge) take(by *deployment, fields []stream.Field, results []stream.Result) error {
	for len(results) > 0 {
		first, n := &results[0], 1
		for n < len(results) && results[n].Start == first.Start {
			n++
		}
		if err := j.window(slices.Index(sinks[:], first.Sink), by, fields, results[:n]); err != nil {
			return fmt.Errorf("%s, %s to %s: %w", first.Sink, moment(first.Start), moment(first.End), err)
		}
		results = results[n:]
	}
	return nil
}

// window judges all results of a window.
func (j *judge) window(size int, by *deployment, fields []stream.Field, results []stream.Result) error {
	w := written{start: results[0].Start, end: results[0].End, by: by}
	if start, end := by.window(size, w.start); start != w.start || end != w.end {
		return fmt.Errorf("the calendar has %s to %s", moment(start), moment(end))
	}
	if before := j.written[size]; len(before) > 0 && before[len(before)-1].end >= w.end {
		return fmt.Errorf("it is written again, or out of order: the sink has windows to %s", moment(before[len(before)-1].end))
	}
	e := j.expect(size, w)
	var found [2 * meters]bool
	for i := range results {
		r := &results[i]
		group := r.Group[0].Integer()
		if found[group] {
			return fmt.Errorf("group %d is there twice", group)
		}
		found[group] = true
		if err := e.compare(r, fields, &w.totals); err != nil {
			return fmt.Errorf("group %d: %w", group, err)
		}
	}
	for group, want := range e.groups {
		if !found[group] && want.count.least > 0 {
			return fmt.Errorf("group %d is missing, with %v records", group, want.count.least)
		}
	}
	if w.plain = e.plain; size == months {
		j.count(map[bool]string{true: "a month without a doubt", false: "a month with a doubt"}[e.plain])
	}
	j.written[size] = append(j.written[size], w)
	return nil
}

func (e *expectation) compare(r *stream.Result, fields []stream.Field, totals *[3]float64) error {
	want := &e.groups[r.Group[0].Integer()]
	if totals[0] += float64(r.Count); !want.count.has(float64(r.Count)) {
		return fmt.Errorf("count is %d, want %v", r.Count, want.count)
	}
	for i, o := range e.by.outputs {
		got := valueOf(r, i, o, e.by.sourceOf(firstTopic), fields) / o.scale
		switch {
		case !math.IsNaN(got):
			if !want.values[i].has(got) {
				return fmt.Errorf("%s (%v) is %v, want %v", o.name, o.meaning, got, want.values[i])
			}
			if at := slices.Index([]meaning{{"sum", "v", 1}, {"increase", "c", 1}}, o.meaning); at >= 0 && !o.ofField {
				totals[1+at] += got
			}
		case want.values[i].least == 0:
		case e.end <= e.lacks[o.name] || o.ofField && e.end <= e.lacks["sum_*"]:
			e.count("a value that was named as lacking")
		default:
			return fmt.Errorf("%s (%v) has no value, want %v; named are %v", o.name, o.meaning, want.values[i], e.lacks)
		}
	}
	return nil
}

// valueOf returns the i-th output of a result, or NaN. The fields with operations are those of one source.
func valueOf(r *stream.Result, i int, o output, source int, fields []stream.Field) float64 {
	if !o.ofField {
		return r.Aggregates[i]
	}
	at := slices.IndexFunc(fields, func(f stream.Field) bool { return f.Name == o.field })
	if at < 0 || len(r.Fields) == 0 || at >= len(r.Fields[source]) {
		return math.NaN()
	}
	return r.Fields[source][at]
}

// audit checks that each record whose window has ended by a time is in a written window, or in one that was named as
// skipped. It runs after each turn, so a window that is missing cannot hide behind one that is skipped later.
func (j *judge) audit(through int64) error {
	current := j.history[len(j.history)-1]
	for size := range j.written {
		due, _ := current.window(size, through)
		for ; j.audited[size] < len(j.records) && j.records[j.audited[size]].at < due; j.audited[size]++ {
			if r := j.records[j.audited[size]]; j.misses(size, r) {
				return fmt.Errorf("%s: no window has the record of %s in %v, and none was named as skipped", sinks[size], moment(r.at), r.partition)
			}
		}
	}
	return nil
}

func (j *judge) misses(size int, r *record) bool {
	n := &j.named[size]
	if r.owed != r.at || r.at < n.skipped || r.unread[size] || r.partition.Topic == secondTopic && r.at < n.left {
		return false
	}
	for _, w := range slices.Backward(j.written[size]) {
		if w.start <= r.at && r.at < w.end {
			return false
		}
	}
	return !slices.ContainsFunc(j.since(r.at), func(d *deployment) bool { return !d.passes(r) })
}

// addUp compares each month with the sum of its days, if all were written by the same rules.
func (j *judge) addUp() error {
	for _, month := range j.written[months] {
		var sum [3]float64
		next, same := month.start, month.plain
		for _, d := range j.written[days] {
			if d.start >= month.start && d.end <= month.end {
				same = same && d.plain && d.by.sameRules(month.by.version) && len(j.between(next, d.start)) == 0
				next, sum = d.end, [3]float64{sum[0] + d.totals[0], sum[1] + d.totals[1], sum[2] + d.totals[2]}
			}
		}
		if !same || len(j.between(next, month.end)) > 0 {
			continue
		}
		if j.count("a month that was compared with its days"); sum != month.totals {
			return fmt.Errorf("the month from %s has %v, and its days have %v", moment(month.start), month.totals, sum)
		}
	}
	return nil
}

func (v version) sameRules(o version) bool {
	return v.without == o.without && v.maxGap == o.maxGap && v.zone == o.zone && v.second == o.second
}
