package planner

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file computes the three stored hashes that need a compiled source: its Identity, its Basis and the label of its
// unique. checkpoint/hashes.go says what each is for. They are built from the digests of digests.go, and must stay as they
// are for every spec that a release has accepted.

// identify gives a compiled source its identity. Windows with state need one. So does a source among several,
// because the fingerprint does not say which of them has changed.
func (p *Plan) identify(index int, d *sourceCompiler) {
	if !p.Snapshots.Enabled && !p.Carries && len(p.Spec.Sources) == 1 {
		return
	}
	hash := func(parts ...any) uint32 { return max(uint32(digest(parts...)), 1) }
	where, groups := uint64(0), 0
	if d.where != nil {
		where = d.where.tree.Digest(d.digestInside)
	}
	if p.Keys > 0 {
		groups = p.Spec.MaxGroups
	}
	frame := []any{d.Spec.Within, d.timeText(), d.groupDigests(p.Spec.GroupBy), d.groupDigests(p.Spec.Series), windowText(p.Spec.Window)}
	if len(p.Spec.Without) > 0 {
		frame = append(frame, d.groupDigests(p.Spec.Without), p.Keys) // whether it adds series depends on the functions
	}
	var text strings.Builder
	writeParts(&text, frame...)
	d.frame = text.String()
	d.identity = checkpoint.Identity{
		Frame: d.frameAt(index),
		Rows:  hash(where, d.formatText()),
		Fields: hash(sortedSet(d.Spec.Fields), sortedSet(d.Spec.ExcludeFields), d.usedFields(len(p.Operations) > 0),
			p.namesOfResults(d.Source), schemaText(d.Spec.Schema)),
		Limits: hash(groups, p.MaxFuture, int64(p.Spec.MaxGap), p.Spec.StoredMinSample()),
	}
	if d.Spec.Booleans {
		d.identity.Fields = hash(d.identity.Fields, "booleans")
	}
	if u := d.Unique; u.Enabled() {
		d.identity.Rows = hash(d.identity.Rows, u.Label)
	}
	if len(d.Spec.Missing) > 0 {
		d.identity.Rows = hash(d.identity.Rows, specfields.MissingText(d.Spec))
	}
	d.IdentitySection = d.identity.Section()
}

// hashBasis gives a compiled source its basis. Only windows by the clock can be revised, so others have none.
// The order of sources makes no difference. Neither does unique.within, whose default follows updates.revise.
func (p *Plan) hashBasis(d *sourceCompiler) {
	if p.Spec.Window.Kind() != spec.KindClock {
		return
	}
	where := uint64(0)
	if d.where != nil {
		where = d.where.tree.Digest(d.digestInside)
	}
	rows := digest(d.formatText(), d.Spec.Within, d.timeText(), where, d.Unique.digests)
	if len(d.Spec.Missing) > 0 {
		rows = digest(rows, specfields.MissingText(d.Spec))
	}
	groups := digest(d.groupDigests(p.Spec.GroupBy), d.groupDigests(p.Spec.Series), d.groupDigests(p.Spec.Without))
	windows := windowText(p.Spec.Window) + checkpoint.SinkTimeText(p.Spec.Sink)
	d.Basis = max(uint32(digest(rows, groups, windows)), 1)
}

// identityVersion is in the label of every unique. Changing it discards all rows that snapshots remember, so a
// change under which these stay usable takes a new version of the stored form instead (unique/stored.go).
const identityVersion = 1

// labelOfUnique returns the label under which the rows that a compiled unique remembers are stored. It is never 0.
func (s *Source) labelOfUnique() uint32 {
	return max(uint32(digest(identityVersion, s.Unique.digests, s.Unique.Within, s.Spec.Within, s.timeText())), 1)
}

// frameAt returns the Identity.Frame that the source has at a position in the spec. The position says nothing about
// the rows, but released workers expect it in the hash, and the carry is read by it (checkpoint.Moves).
func (s *Source) frameAt(position int) uint32 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%d\n%s", position, s.frame)
	return max(uint32(h.Sum64()), 1)
}

// mostRemoved is how many sources one change can remove while the others continue their windows.
const mostRemoved = 64

// positionOf returns the position at which the source of a topic has a frame, and false if it has it nowhere.
func (p *Plan) positionOf(topic string, frame uint32) (int, bool) {
	source, ok := p.SourceOf(topic)
	if !ok || p.Sources[source].frame == "" {
		return 0, false
	}
	for position := range len(p.Sources) + mostRemoved {
		if p.Sources[source].frameAt(position) == frame {
			return position, true
		}
	}
	return 0, false
}

func (s *Source) formatText() string {
	if s.Spec.Histograms {
		return string(s.Spec.Format) + " histograms"
	}
	return string(cmp.Or(s.Spec.Format, spec.FormatAvro))
}

func (s *Source) timeText() string {
	if t := s.Spec.Time; t != nil {
		return fmt.Sprint(s.digestInside(t.Field), string(t.Unit)) + specfields.ZoneText(*t)
	}
	if s.Spec.Format.HasOwn(spec.OwnTime) {
		return string(s.Spec.Format)
	}
	return ""
}

func (s *Source) groupDigests(names []string) (all []uint64) {
	for _, written := range names {
		name, entries := stream.ObjectOf(written)
		all = append(all, digest(s.digestOutside(name), entries))
	}
	return all
}

func windowText(w spec.Window) string {
	return fmt.Sprintln(int64(w.Size), int64(cmp.Or(w.Advance, w.Size)), int64(w.Offset), string(w.Unit), cmp.Or(zoneOf(w), "UTC"))
}

func schemaText(f *spec.SchemaFile) string {
	if f == nil {
		return ""
	}
	return stabletext.Sprintf("%q %q %q", f.Message, f.Content, f.Imports)
}

// usedFields returns the fields that have no operations since groups, lookups or event time use them (Source.used).
// The key of a lookup counts only if it would otherwise have operations, so that adding a lookup keeps the open windows.
func (s *Source) usedFields(hasOperations bool) (paths []string) {
	for _, key := range s.lookupKeys() {
		if hasOperations && key.path != "" && s.selects(key.path) && !s.lists(key.path) {
			paths = append(paths, key.path)
		}
	}
	for _, g := range s.Groups {
		if g.path != "" {
			paths = append(paths, g.path)
		}
	}
	if s.Spec.Time != nil && s.TimeIndex() < 0 {
		paths = append(paths, s.Spec.Time.Field)
	}
	return sortedSet(paths)
}

// namesOfResults returns the names of aggregates that may keep a glob from taking a field (Plan.aggregated).
func (p *Plan) namesOfResults(s *Source) (names []string) {
	if !s.hasGlobs() {
		return nil
	}
	for _, a := range p.Spec.Aggregates {
		for _, op := range p.Operations {
			if strings.HasPrefix(a.Name, op.Name+"_") {
				names = append(names, a.Name)
			}
		}
	}
	return sortedSet(names)
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// Identity returns the identity of the state of a topic's partitions. It is zero if the plan has neither state
// nor several sources.
func (p *Plan) Identity(topic string) checkpoint.Identity {
	if source, ok := p.SourceOf(topic); ok {
		return p.Sources[source].identity
	}
	return checkpoint.Identity{}
}

// basisOf returns the hash of the basis of a topic's results.
func (p *Plan) basisOf(topic string) uint32 {
	if source, ok := p.SourceOf(topic); ok {
		return p.Sources[source].Basis
	}
	return 0
}

// mayTake reports whether a field that a version with another selection has taken can be one of this source's.
func (s *Source) mayTake(path string) bool {
	return s.lists(path) && !s.excludes(path) || s.selects(path) && !s.excludesWithin(path)
}
