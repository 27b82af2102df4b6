package planner

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/shape"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file identifies state by what it is, and not by how the spec writes it: a name stands for the field that
// it reads, or for the expression that derives it. All that is hashed here is stored, so it must stay as it is.

// digest hashes strings, numbers and lists of them.
func digest(parts ...any) uint64 {
	h := fnv.New64a()
	writeParts(h, parts...)
	return h.Sum64()
}

func writeParts(to io.Writer, parts ...any) {
	for _, part := range parts {
		switch part.(type) {
		case string, []string:
			fmt.Fprintf(to, "%q\n", part)
		default:
			fmt.Fprintln(to, part)
		}
	}
}

// digestInside identifies the values of a name inside the source, as where and derive have it.
func (s *Source) digestInside(name string) uint64 {
	if d, ok := s.find(name); ok {
		return d.digest
	}
	return s.digestOfField(name)
}

// digestOutside identifies the values of a name outside the source, as aggregates and groups have it.
func (s *Source) digestOutside(name string) uint64 {
	if d, ok := s.find(name); ok {
		return d.digest
	}
	return s.digestOfField(s.path(name))
}

func (s *Source) digestOfField(path string) uint64 {
	if strings.HasPrefix(path, metaKey) {
		return digest("field", path, string(s.Spec.Key))
	}
	return digest("field", path)
}

// typeNames are the types in which arguments are read, as they are hashed.
var typeNames = map[expression.Type]string{
	expression.Number: "number", expression.Boolean: "boolean", expression.Text: "string", expression.Value: "value",
}

// meaningOf identifies the input of a call's argument, or of its two arguments.
func (s *Source) meaningOf(c *expression.Call, in input) shape.Meaning {
	values := c.Arg.Digest(s.digestOutside)
	if c.Y != nil {
		values = digest("pair", values, c.Y.Arg.Digest(s.digestOutside))
	}
	if in.maxRate > 0 {
		values = digest("max_rate", values, in.maxRate)
	}
	if in.modulus > 0 {
		values = digest("modulus", values, in.modulus)
	}
	if in.Limit > 0 {
		values = digest("limit", values, in.Limit)
	}
	if in.as == expression.Number && !in.Spread {
		return meaningOfNumber(values)
	}
	return shape.Meaning(digest(values, typeNames[in.as], in.Text, in.Mixed, in.Spread, in.beside > 0))
}

// meaningOfNumber identifies an input that has one number of each row.
func meaningOfNumber(values uint64) shape.Meaning { return shape.Meaning(digest(values, "number")) }

// meaningOfField identifies the values of which a field's operations are computed. In plain JSON these are not
// those of an expression, unless the field is listed (Layout.column).
func (s *Source) meaningOfField(path string) shape.Meaning {
	if !s.sharesColumn(path) {
		return shape.Meaning(digest("only numbers", path))
	}
	return meaningOfNumber(s.digestOfField(path))
}

// noValues is the meaning of an input that another source feeds, or that holds rests.
var noValues = shape.Meaning(digest("no values"))

// identify gives a compiled source its identity. Windows with state need one. So does a source among several,
// because the fingerprint does not say which of them has changed.
func (p *Plan) identify(index int, d *sourceCompiler) {
	if !p.parts.Snapshots.Enabled && !p.parts.Carries && len(p.Spec.Sources) == 1 {
		return
	}
	hash := func(parts ...any) uint32 { return max(uint32(digest(parts...)), 1) }
	where, groups := uint64(0), 0
	if d.where != nil {
		where = d.where.tree.Digest(d.digestInside)
	}
	if p.parts.Keys > 0 {
		groups = p.Spec.MaxGroups
	}
	frame := []any{d.Spec.Within, d.timeText(), d.groupDigests(p.Spec.GroupBy), d.groupDigests(p.Spec.Series), windowText(p.Spec.Window)}
	if len(p.Spec.Without) > 0 {
		frame = append(frame, d.groupDigests(p.Spec.Without), p.parts.Keys) // whether it adds series depends on the functions
	}
	var text strings.Builder
	writeParts(&text, frame...)
	d.frame = text.String()
	d.identity = checkpoint.Identity{
		Frame: d.frameAt(index),
		Rows:  hash(where, d.formatText()),
		Fields: hash(sortedSet(d.Spec.Fields), sortedSet(d.Spec.ExcludeFields), d.usedFields(len(p.Operations) > 0),
			p.namesOfResults(d.Source), schemaText(d.Spec.Schema)),
		Limits: hash(groups, p.parts.MaxFuture, int64(p.Spec.MaxGap), p.Spec.MinSample),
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
func (p Opened) positionOf(topic string, frame uint32) (int, bool) {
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
	return fmt.Sprintf("%q %q %q", f.Message, f.Content, f.Imports)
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
func (p Opened) Identity(topic string) checkpoint.Identity {
	if source, ok := p.SourceOf(topic); ok {
		return p.Sources[source].identity
	}
	return checkpoint.Identity{}
}

// mayTake reports whether a field that a version with another selection has taken can be one of this source's.
func (s *Source) mayTake(path string) bool {
	return s.lists(path) && !s.excludes(path) || s.selects(path) && !s.excludesWithin(path)
}
