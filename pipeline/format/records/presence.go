package records

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides whether one field of one topic has vanished. Suppose that the spec names status:
//
//	12:00  {"type": "request", "route": "/a", "status": 200}       in every record, so status is common
//	12:05  {"type": "heartbeat", "uptime": 17}                     another kind of record, which proves nothing
//	12:10  {"type": "request", "route": "/a", "status_code": 200}  the same kind without the field
//	12:11                                                          status has vanished, and may now be status_code
//
// A field that was never common, or that the spec treats as optional, is reported only if another name has taken its
// place. That also covers a worker that starts at 12:15, and has never seen status.

const (
	leastRows   = 20   // before a field can be common
	commonShare = 0.95 // of the rows have a common field
	// staysCommon is the event time for which a field stays common after its share has fallen, as it does while the
	// producers are upgraded one by one.
	staysCommon = 30 * time.Minute
	mostCounted = 1 << 20 // the counts are halved at this many rows, so that recent rows weigh more

	leastGapRows  = 10
	leastGapLooks = 3
	leastGap      = time.Minute      // of clock time
	harmlessGap   = 15 * time.Second // of event time; a field that comes back after so long is optional, unless it is common anew
	mostReturns   = 2                // a field that has vanished and come back so often is intermittent

	leastExamples = 4
	mostExamples  = 8
)

// presence is what the sampled rows of a topic have shown about a named field.
type presence struct {
	*planner.ReadField
	column *stream.Column // nil: no schema has had the field

	with, without int      // the rows before the current gap
	isCommon      bool     // it was in nearly every row, not long before the gap
	commonAt      int64    // the event time at which that was last true, ns
	returns       int      // how often it has come back after it was reported without a new name
	partitions    uint64   // has the bit id%64 of each partition that has had the field
	examples      []*shape // the latest records with the field that were looked at
	isToldAbsent  bool     // mentionConstants has dealt with it

	lastRow  int   // the last row with the field in the current batch, or -1
	lastTime int64 // the event time of the row with the field that was read last, ns
	gap      gap
}

// gap describes the rows since the last one that had the field.
type gap struct {
	rows  int
	began int64 // the event time of the first, ns

	alike      int       // looks at records of the kind that used to have the field
	ownAlike   int       // those among them from partitions that have had the field
	since      time.Time // the clock time of the first such look
	until      time.Time // and of the latest one, because the silence after it proves nothing
	example    *shape    // the latest such record, or the one that has newName
	newName    string    // what the field may be called now
	isReplaced bool      // newName was not in the records that had the field
	isGuess    bool      // newName is not similar, and is only the one new field that every such record has
	isReported bool
}

// inShapes returns the path by which shapes know the field. They have the first element of each array.
func (p *presence) inShapes() string { return strings.ReplaceAll(p.Path, stream.Every, "[0]") }

func partitionBit(b sampledBatch) uint64 { return 1 << (b.Partition.ID % 64) }

// count adds the rows of a batch.
func (p *presence) count(b sampledBatch) {
	p.lastRow = -1
	for row := range b.Offsets {
		at := b.timeOf(row)
		switch {
		case !b.concerns(p, row):
		case b.has(p, row):
			p.lastRow = row
			p.countPresent(at)
		case at < p.lastTime: // The partitions of a backlog are not read in the order of time.
			p.without++
		case p.gap.rows == 0:
			p.gap.rows = 1
			p.gap.began = at
		default:
			p.gap.rows++
		}
	}
	if p.lastRow >= 0 {
		p.partitions |= partitionBit(b)
	}
	if p.with+p.without > mostCounted {
		p.with = (p.with + 1) / 2
		p.without /= 2
	}
}

func (p *presence) countPresent(at int64) {
	if p.gap.rows > 0 {
		p.endGap(at)
	}
	p.with++
	p.lastTime = at
	if p.with >= leastRows && p.share() >= commonShare {
		p.isCommon = true
		p.commonAt = at
	} else if at-p.commonAt > int64(staysCommon) {
		p.isCommon = false
	}
}

func (p *presence) share() float64 { return float64(p.with) / float64(p.with+p.without) }

// endGap is called when the field is back. A gap that was reported was a fault, so it does not make the field optional.
func (p *presence) endGap(at int64) {
	ended := p.gap
	p.gap = gap{}
	if ended.isReported && p.with > 0 {
		if ended.newName == "" {
			p.returns++
		}
		return
	}
	p.without += ended.rows
	if ended.rows >= leastGapRows && at-ended.began >= int64(harmlessGap) {
		p.isCommon = false
	}
}

func (p *presence) addExample(s *shape) {
	if len(p.examples) == mostExamples {
		p.examples = slices.Delete(p.examples, 0, 1)
	}
	p.examples = append(p.examples, s)
}

// lookedWithout takes note of a record of the current gap. elsewhere is the same field in a topic that has had it, or nil.
func (p *presence) lookedWithout(s *shape, source *planner.Source, b sampledBatch, elsewhere *presence) {
	g := &p.gap
	isOtherKind := p.with > 0 && !s.isKindOf(p.examples, p.inShapes(), source) || p.with == 0 && !elsewhere.couldBeIn(s)
	// Nothing tells the kinds of lines apart, and a line in a new layout is just what has to be found.
	if g.isReported || isOtherKind && !p.IsTextPart() {
		return
	}
	if g.alike == 0 {
		g.since = b.now
	}
	g.until = b.now
	g.alike++
	if p.partitions&partitionBit(b) != 0 {
		g.ownAlike++
	}
	if g.isGuess && !s.has(g.newName) { // It was only an optional field.
		g.newName = ""
		g.isReplaced = false
		g.isGuess = false
	}
	isNews := g.example == nil || g.example.outline != s.outline
	if !g.isReplaced && isNews && !p.IsTextPart() {
		g.example = s
		p.findNewName(s, source)
	}
}

// couldBeIn reports whether a record of another topic is like those that have the field. If it is not, a similar name in
// it means nothing. p is nil if no topic has had the field.
func (p *presence) couldBeIn(s *shape) bool {
	return p == nil || s.hasUsualFields(p.examples, p.inShapes())
}

// findNewName looks for the field under another name in a record that lacks it.
func (p *presence) findNewName(s *shape, source *planner.Source) {
	if p.with == 0 && s.declares(p.inShapes()) {
		return // The name is right, and the field has had no value yet.
	}
	fits := func(path string) bool { return s.fits(path, p.Form) }
	all := s.candidates(p.Path, p.Form)
	if p.with == 0 {
		all = slices.DeleteFunc(all, func(path string) bool { return !p.MayBeUnseenAs(path, s.fits(path, stream.Boolean)) })
	}
	added := slices.DeleteFunc(slices.Clone(all), func(path string) bool { return anyHas(p.examples, path) })
	name := source.SimilarTo(p.Path, added, fits)
	if name == "" && p.isCommon {
		name = onlyOne(added, func(path string) bool { return lastName(path) == lastName(p.Path) })
	}
	isSimilar := func(path string) bool { return planner.LikenessOf(p.Path, path) != planner.Unlike }
	if name == "" && p.isCommon && p.gap.alike == 1 && !slices.ContainsFunc(all, isSimilar) {
		name = onlyOne(added, func(path string) bool { return fits(path) && !source.Mentions(path) })
		p.gap.isGuess = name != ""
	}
	p.gap.isReplaced = name != ""
	// A careful producer writes both names for a while, and then drops the old one.
	p.gap.newName = cmp.Or(name, source.SimilarTo(p.Path, all, fits))
}

// onlyOne returns the path that matches if there is exactly one, and otherwise "".
func onlyOne(paths []string, matches func(string) bool) string {
	paths = slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !matches(path) })
	if len(paths) != 1 {
		return ""
	}
	return paths[0]
}

// judge reports whether the field has vanished. elsewhere is as for lookedWithout.
func (p *presence) judge(elsewhere *presence) bool {
	g := &p.gap
	isLong := g.rows >= leastGapRows && g.alike >= leastGapLooks && g.until.Sub(g.since) >= leastGap
	switch {
	case !isLong:
		return g.isReported
	case p.with == 0:
		g.isReported = g.isReplaced && elsewhere.couldBeIn(g.example)
	case p.isCommon && !p.Optional && p.returns < mostReturns && g.ownAlike >= leastGapLooks:
		g.isReported = true
	default:
		// An optional field is overdue when the gap should have had it many times.
		isOverdue := p.isCommon || p.with >= leastRows && float64(g.rows)*p.share() >= leastRows
		g.isReported = g.isReplaced && isOverdue
	}
	return g.isReported
}

// finding describes a field that has vanished from a topic.
func (p *presence) finding(topic string, source *planner.Source) finding.Finding {
	since := time.Unix(0, p.gap.began).UTC().Format(time.RFC3339)
	history := "was in nearly every record of topic " + topic + ", but has been missing"
	switch {
	case p.with == 0: // The worker does not know what came before its first record.
		history = "has been missing from topic " + topic + " at least"
	case !p.isCommon:
		history = "has been missing from topic " + topic
	}
	// An item of fields such as wave[:] is shown as the spec has it, and so is its new name.
	shown := p.Path
	array, e := stream.CutElements(p.Name)
	isItem := e != stream.NoElements && strings.HasPrefix(p.At, source.Spec.Path+".fields")
	if isItem {
		shown = p.Name
	}
	message := fmt.Sprintf("Field %s, which the spec reads in %s, %s since %s, so results that depend on it may be wrong.",
		shown, p.At, history, since)
	const repair = "Then backfill the affected windows."
	action := "Check whether the producer has dropped or renamed the field, and fix the producer or the spec. " + repair
	if p.IsTextPart() {
		message = fmt.Sprintf("Derived field %s %s since %s, so results that depend on it may be wrong.", p.Path, history, since)
		action = "Check whether the layout of the lines has changed, and fix the producer or the expression. " + repair
	}
	if renamed, isArray := strings.CutSuffix(p.gap.newName, "[0]"); isItem && isArray {
		message += " The records have " + renamed + ", which may be its new name."
		action = fmt.Sprintf("If the array was renamed, add %s to fields. %s", renamed+p.Name[len(array):], repair)
	} else if name := p.gap.newName; name != "" && !isItem {
		message += " The records have " + name + ", which may be its new name."
		action = fmt.Sprintf("If the field was renamed, use %s in the spec, or `%s ?? %s` to read both old and new records. %s",
			name, source.InExpression(p.Path), source.InExpression(name), repair)
	}
	f := finding.Problem(finding.FieldVanished, "%s", message).Do("%s", action).On(topic).In("field "+shown).With("field", shown)
	if p.gap.newName != "" {
		f = f.With("new_name", p.gap.newName)
	}
	return f
}
