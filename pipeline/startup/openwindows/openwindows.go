// Package openwindows describes what a start does to the open windows of a pipeline, for example that they are recomputed or
// skipped, and names those windows by their dates. Package checkpoint makes these decisions. This package only puts
// them into words, so that the log of a worker and `aggrun plan` say the same.
//
// Of takes the positions that Locate has found and the commits of the consumer group, and returns a Cost for each
// consequence in each window size. OfChange and OfSeries do the same from the plans before and after a change, as far
// as that is possible without a cluster.
package openwindows

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Cost is one thing that happens to some windows of one size.
type Cost struct {
	Code     finding.Code // "" if their results do not suffer
	Severity finding.Severity
	Size     *planner.Plan
	Text     string   // a sentence without its capital and full stop, which never begins with a name
	Sinks    []string // that get these windows, sorted
	// NamesWarning says that the text names windows whose results will carry the warning Code (warnings.go).
	NamesWarning bool

	windows windows // that the text is about, if it names any
}

// Message returns the cost in full sentences. The sinks come last, so that a long list does not hide what happens.
func (c Cost) Message() string {
	text := words.Stop(strings.ToUpper(c.Text[:1]) + c.Text[1:])
	if len(c.Sinks) == 0 {
		return text
	}
	return fmt.Sprintf("%s The affected %s %s.", text, words.Choose(len(c.Sinks), "sink is", "sinks are"), list(c.Sinks))
}

// Finding returns the finding of a cost that has a code.
func (c Cost) Finding(of *planner.Plan) finding.Finding {
	f := finding.New(c.Code, "%s", c.Message()).At(of.Spec, "window")
	f.Severity = c.Severity
	return f
}

// Start is where a pipeline continues.
type Start struct {
	Positions []checkpoint.Position
	Commits   map[stream.Partition]checkpoint.Committed // all of the group
	Reads     func(topic string) bool                   // whether a topic with commits exists, and is still a source
	Unloaded  bool                                      // the state topic could not be read, so positions do not say what it lacks
	Backfill  bool                                      // the positions are those of a backfill, which reports its warnings itself
	Now       int64                                     // the clock time in ns, which decides what can still be revised
}

// Of returns the costs of a start, by window size.
func Of(plan *planner.Plan, start Start) (all []Cost) {
	for i, p := range plan.Sizes() {
		z := sizeAt(p, i, start.Positions)
		if i == 0 {
			all = z.edits()
		} else {
			z.shortest = plan.Spec.Window.Length()
		}
		commits := plan.Commits(i, start.Commits)
		all = slices.Concat(all, z.backdated(start.Now), z.fates(), z.skipped(), z.joiners(), z.young(), z.lacks(), z.unchecked(), z.series(), z.leavers(commits, start.Reads))
		if !HasEndedRevisions(all) {
			all = append(all, z.endedRevisions(commits, start)...)
		}
		if start.Unloaded {
			all = append(all, z.unknown()...)
		}
	}
	all = slices.Concat(all, forgotten(plan, start.Positions), unknownChecks(plan, start))
	if start.Backfill {
		return all
	}
	for i, p := range plan.Sizes() {
		all = sizeAt(p, i, start.Positions).addWarnings(all)
	}
	return all
}

// forgotten names the topics of which unique has lost rows.
func forgotten(plan *planner.Plan, positions []checkpoint.Position) []Cost {
	var topics, sinks []string
	for i := range positions {
		if pos := &positions[i]; pos.HasForgotten() {
			topics, sinks = append(topics, pos.Topic), append(sinks, plan.Sinks(pos.Topic)...)
		}
	}
	if topics == nil {
		return nil
	}
	text := "retention has removed records of " + list(sorted(topics)) + " that deduplication (unique) still " +
		"needs, so any duplicates of these records will be counted again"
	return []Cost{{Code: finding.RepeatsMissed, Severity: finding.RepeatsMissed.Severity(), Size: plan, Text: text, Sinks: sorted(sinks)}}
}

// Skipped names the windows of all sizes that some positions skip. It is "" if there are none.
func Skipped(plan *planner.Plan, positions []checkpoint.Position) string {
	var all []string
	for i, p := range plan.Sizes() {
		z := sizeAt(p, i, positions)
		if w := z.incomplete(); w.exist() {
			all = append(all, z.name(w))
		}
	}
	return strings.Join(all, " and ")
}

// size is one window size with its positions.
type size struct {
	*planner.Plan
	positions []*checkpoint.Position
	closed    map[string]int64 // by shard: the windows that end by then are written or skipped
	shortest  string           // the length of the first size if this is a rollup, such as 1d
}

func sizeAt(p *planner.Plan, index int, positions []checkpoint.Position) size {
	z := size{Plan: p, closed: map[string]int64{}}
	for i := range positions {
		pos := positions[i].Sizes()[index]
		z.positions = append(z.positions, pos)
		if at, ok := z.closed[p.Shard(pos.Partition)]; !ok || pos.Checkpoint.WritesAfter() > at {
			z.closed[p.Shard(pos.Partition)] = pos.Checkpoint.WritesAfter()
		}
	}
	return z
}

func (z size) closedOf(pos *checkpoint.Position) int64 { return z.closed[z.Shard(pos.Partition)] }

func (z size) cost(code finding.Code, w windows, format string, args ...any) Cost {
	c := Cost{Code: code, Size: z.Plan, Text: fmt.Sprintf(format, args...), Sinks: sorted(w.sinks), windows: w}
	if code != "" {
		c.Severity = code.Severity()
	}
	return c
}

func note(c Cost) Cost {
	c.Severity = finding.Note
	return c
}

// changes reports whether a position continues the work of another version.
func changes(pos *checkpoint.Position) bool {
	return pos.Takeover != nil && len(pos.Takeover.Changed) > 0
}

// byWeight has the fates. If the partitions of a shard differ, its windows are said to have the last one.
var byWeight = []checkpoint.Outcome{checkpoint.Recomputed, checkpoint.Continued, checkpoint.OldLimits, checkpoint.OldStart, checkpoint.OldTables, checkpoint.Mixed}

// fates says what becomes of the open windows that are not skipped.
func (z size) fates() (all []Cost) {
	if z.Spec.Window.Kind() != spec.KindClock {
		return nil
	}
	edited := z.editedShards()
	weights, upgrade := map[string]int{}, true
	for _, pos := range z.positions {
		if shard := z.Shard(pos.Partition); changes(pos) && pos.Takeover.OpenThrough != stream.None {
			// If an edit concerns only some partitions of a shard, the news is that these are computed again.
			if fate := fateOf(pos); fate != checkpoint.Continued || !edited[shard] {
				weights[shard] = max(weights[shard], slices.Index(byWeight, fate))
			}
			upgrade = upgrade && pos.Takeover.Changed[0] == checkpoint.OtherRelease
		}
	}
	open := make([]windows, len(byWeight))
	for _, pos := range z.positions {
		if changes(pos) {
			open[weights[z.Shard(pos.Partition)]].add(z.Sink(pos.Topic), z.closedOf(pos), pos.Takeover.OpenThrough)
		}
	}
	for i, w := range open {
		if w.exist() {
			code, text := fateText(byWeight[i], z.isOne(w))
			if upgrade && code == finding.WindowsOldLimits {
				text = verb(z.isOne(w), "continues", "continue") + ", and the records so far stay as the earlier release counted them"
			}
			if byWeight[i] == checkpoint.OldLimits && slices.ContainsFunc(z.positions, (*checkpoint.Position).AdmitsMoreGroups) {
				text += ". The earlier version allowed 10,000 groups in each partition, and the records so far stay as it counted them"
			}
			all = append(all, z.cost(code, w, "%s %s", z.name(w), text+z.afterEdit(byWeight[i])))
		}
	}
	return all
}

func fateOf(pos *checkpoint.Position) checkpoint.Outcome {
	if pos.Takeover.Outcome == checkpoint.Continued && pos.Snapshot == nil {
		return checkpoint.Recomputed // as after any restart
	}
	return pos.Takeover.Outcome
}

// fateText returns what follows the name of some windows, or of one.
func fateText(fate checkpoint.Outcome, one bool) (finding.Code, string) {
	continues, is := verb(one, "continues", "continue"), verb(one, "is", "are")
	switch fate {
	case checkpoint.Recomputed:
		return "", is + " computed again from the source"
	case checkpoint.OldLimits:
		return finding.WindowsOldLimits, continues + " with the new limits, " +
			"but records that the old limits rejected are still left out"
	case checkpoint.OldStart:
		return finding.WindowsOldLimits, continues + " with the start time from the old time zone data, " +
			"so that every record is in exactly one window"
	case checkpoint.OldTables:
		return finding.WindowsOldTable, continues + " with the edited lookup table, " +
			"but the records up to the last snapshot keep the values of the old table"
	case checkpoint.Mixed:
		return finding.WindowsMixed, is + " computed under two specs. " +
			"The records so far stay as the old spec counted them, and later ones follow the new spec"
	}
	return "", continues
}

// incomplete returns the windows that are skipped.
func (z size) incomplete() (w windows) {
	for _, pos := range z.positions {
		written := int64(stream.None)
		if k, err := checkpoint.DecodeCheckpoint(pos.Metadata, pos.Offset); err == nil {
			written = k.WritesAfter() // The windows of a lead-in are no loss.
		}
		if pos.Takeover != nil {
			written = max(written, pos.Takeover.CommittedThrough)
		}
		if spans := z.Spec.Window.Spans; spans != nil && spans.Overlap {
			written = stream.None // An open span can begin, and lack records, before the end of a written one.
		}
		w.add(z.Sink(pos.Topic), written, pos.Incomplete)
	}
	return w
}

func (z size) skipped() []Cost {
	w := z.incomplete()
	if !w.exist() || z.Spec.Window.Kind() == spec.KindSessions {
		return nil
	}
	name := z.name(w)
	if z.Spec.Window.Spans != nil { // A span is skipped because of its start, however late it ends.
		name = "the spans that begin before " + z.moment(w.through)
	}
	c := z.cost(finding.RecordsMissing, w, "%s %s skipped and never written, "+
		"because records are missing before the offsets at which reading continues",
		name, verb(z.isOne(w), "is", "are"))
	cut, onlyCompacted := z.compacted()
	switch {
	case onlyCompacted:
		c.Text = fmt.Sprintf("%s, so %s %s skipped. %s", cut.Cause(), name, verb(z.isOne(w), "is", "are"), cut.Cure())
	case cut != nil:
		c.Text += fmt.Sprintf(". For some of them, %s. %s", cut.Cause(), cut.Cure())
	}
	emptied := z.emptied()
	c.Text += checkpoint.ExplainEmptied(emptied)
	recreated := z.takenForRecreated()
	if len(recreated) > 0 {
		c.Text += fmt.Sprintf(". The sink has results from before the first records of %s, so aggrun assumes that the source was recreated or mirrored. "+
			"If no records were lost, pass `--complete-from earliest` when you resume, "+
			"or pass it later to the backfill command with --only-missing", list(recreated))
	}
	if !slices.ContainsFunc(z.positions, func(pos *checkpoint.Position) bool {
		return pos.Incomplete != stream.None && (pos.Committed || pos.Takeover != nil)
	}) {
		c = note(c) // a first start always begins somewhere in a log
		// The flag speaks of retention, and does not overrule what compaction has removed.
		isGiven := slices.ContainsFunc(z.positions, func(pos *checkpoint.Position) bool { return pos.CompleteFrom != nil })
		isAdvised := len(emptied) > 0 || len(recreated) > 0
		if !onlyCompacted && !isGiven && !isAdvised {
			c.Text += ". If the source has all the records that should count, pass `--complete-from earliest`, " +
				"either at the first start or in a backfill"
		}
	}
	return []Cost{c}
}

// emptied returns the topics of the partitions that skip windows without a commit or a record to go by.
func (z size) emptied() (topics []string) {
	for _, pos := range z.positions {
		if pos.Emptied && !pos.Committed && pos.Incomplete != stream.None {
			topics = append(topics, pos.Topic)
		}
	}
	return topics
}

// takenForRecreated returns the topics that skip windows, and begin later than the results in their sinks.
func (z size) takenForRecreated() (topics []string) {
	for _, pos := range z.positions {
		if pos.Young != 0 && pos.Incomplete != stream.None {
			topics = append(topics, pos.Topic)
		}
	}
	return sorted(topics)
}

// young names the windows that are written although a topic of theirs may have been recreated.
func (z size) young() []Cost {
	var w windows
	var topics []string
	for _, pos := range z.positions {
		if pos.Young != 0 && pos.Young > z.closedOf(pos) && pos.Incomplete == stream.None {
			w.add(z.Sink(pos.Topic), z.closedOf(pos), pos.Young)
			topics = append(topics, pos.Topic)
		}
	}
	if !w.exist() || z.Spec.Window.Kind() != spec.KindClock {
		return nil
	}
	return []Cost{z.cost(finding.WindowsPartial, w, "%s may lack records of %s, whose records begin later than the first results in the sink. "+
		"Nothing is missing if a topic is new or was quiet. If it was deleted and recreated, its earlier records are gone, and the results lack them",
		z.name(w), list(sorted(topics)))}
}

// compacted returns the compacted topics for which windows are skipped, or nil, and whether no shard has another reason.
func (z size) compacted() (cut *checkpoint.CompactionCut, alone bool) {
	explained := map[string]bool{} // by shard that skips windows
	for _, pos := range z.positions {
		if shard := z.Shard(pos.Partition); pos.Incomplete != stream.None {
			cut = cut.Join(pos.Compacted)
			explained[shard] = explained[shard] || pos.Compacted != nil
		}
	}
	return cut, cut != nil && !slices.Contains(slices.Collect(maps.Values(explained)), false)
}

// joiners names the windows that are written without the removed records of partitions which join their shards.
func (z size) joiners() []Cost {
	var w windows
	var topics []string
	for _, pos := range z.positions {
		if pos.Partial != 0 && pos.Partial > z.closedOf(pos) {
			w.add(z.Sink(pos.Topic), z.closedOf(pos), pos.Partial)
			topics = append(topics, pos.Topic)
		}
	}
	if !w.exist() || z.Spec.Window.Kind() != spec.KindClock {
		return nil
	}
	return []Cost{z.cost(finding.WindowsPartial, w, "%s may lack records of %s that were removed before they could be read, and %s written without them",
		z.name(w), list(sorted(topics)), verb(z.isOne(w), "is", "are"))}
}

// lacks names the results that have no value in the open windows.
func (z size) lacks() []Cost {
	var w windows
	var results []string
	added := false
	for _, pos := range z.positions {
		if pos.Lacks.Results != nil && pos.Lacks.Through > z.closedOf(pos) {
			w.add(z.Sink(pos.Topic), z.closedOf(pos), pos.Lacks.Through)
			results, added = append(results, pos.Lacks.Results...), added || pos.Lacks.Added
		}
	}
	if results = sorted(results); len(results) == 0 {
		return nil
	}
	c := z.cost(finding.ValuesMissing, w, "%s %s %s no value in %s, because the earlier records will not be read again. "+
		"The first window with a value is %s%s",
		words.Noun(len(results), "result field"), list(results), verb(len(results) == 1, "has", "have"), z.name(w), z.dates(z.after(w.through)),
		z.SuspendedBy(results))
	if !added {
		c = note(c) // an earlier change has brought that
	}
	return []Cost{c}
}

// unknown stands in for lacks and series if the state could not be loaded.
func (z size) unknown() []Cost {
	var w windows
	for _, pos := range z.positions {
		if changes(pos) && slices.ContainsFunc(pos.Takeover.Changed, checkpoint.MayAddState) && (pos.Snapshot != nil || z.Carries) {
			w.add(z.Sink(pos.Topic), z.closedOf(pos), pos.Takeover.OpenThrough)
		}
	}
	if !w.exist() {
		return nil
	}
	return []Cost{z.cost(finding.StateUnread, w, "results that this version adds may have no value in %s, and counters may start over. "+
		"To find out, pass --base, or grant read access to the state topic, as listed by the acls command with `--for plan`", z.name(w))}
}

func verb(one bool, singular, plural string) string {
	if one {
		return singular
	}
	return plural
}

func list(names []string) string { return words.List(names, 8) }

func sorted(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
