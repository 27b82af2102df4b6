package planner

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles source.unique: where the values come from that identify a row.

// Unique is the compiled unique of a source. It is zero if the source has none.
type Unique struct {
	unique.Rules
	OfRecord bool // all values belong to the record, so its rows do not repeat each other
	// ByFieldNames says that the names of a line's fields are part of its identity. Telegraf writes several lines with
	// the same measurement, tags and time, such as one with the load and one with the uptime.
	ByFieldNames bool

	fieldNames int // the slot of the column stream.FieldNames, if ByFieldNames
	by         []GroupColumn
	timed      bool     // the event time is one of the values
	digests    []uint64 // of the names in by, sorted
}

// Enabled reports whether the source has a unique.
func (u *Unique) Enabled() bool { return u.Within > 0 }

// compileUnique gives the names of unique their columns. Their order in the spec does not matter.
func (d *sourceCompiler) compileUnique() (errs spec.Errors) {
	u := d.Spec.Unique
	if u == nil {
		return nil
	}
	names := slices.Clone(u.By)
	for i, name := range names {
		names[i] = d.outsideName(name)
	}
	d.Unique = Unique{Rules: unique.Rules{Within: int64(u.Within), Block: unique.Block, Reach: unique.Reach}, OfRecord: true}
	digests := d.groupDigests(names)
	order := make([]int, len(names))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(digests[a], digests[b]) })
	for _, i := range order {
		at := fmt.Sprintf("%s.unique.by[%d]", d.Spec.Path, i)
		if wrong := d.addIdentity(at, names[i]); wrong != "" {
			errs = append(errs, d.plan.Spec.Errorf(at, "%s", wrong))
		}
	}
	d.addFieldNames()
	slices.Sort(digests)
	d.Unique.digests = digests
	d.Unique.Label = d.labelOfUnique()
	return errs
}

// outsideName returns the name outside the source of a name in unique. That is written inside the source, and
// takes the names of group_by, so a field that map renames may go by either name.
func (s *Source) outsideName(written string) string {
	name, _ := stream.ObjectOf(written)
	if s.path(name) == "" {
		return s.Spec.Map[name] + written[len(name):]
	}
	return written
}

// addIdentity adds one name of unique. It returns what is wrong with it, or "".
func (d *sourceCompiler) addIdentity(at, written string) (wrong string) {
	u := &d.Unique
	if written == spec.OwnTime {
		u.timed, u.OfRecord = true, u.OfRecord && d.ofRecord(written)
		return ""
	}
	name, entries := stream.ObjectOf(written)
	g, wrong := d.namedColumn(at, name, entries, false)
	u.by, u.OfRecord = append(u.by, g), u.OfRecord && wrong == "" && d.ofRecord(cmp.Or(g.path, name))
	return wrong
}

// addFieldNames completes an identity that names the series and the time of a line of line protocol.
func (d *sourceCompiler) addFieldNames() {
	u := &d.Unique
	hasAllTags := slices.ContainsFunc(u.by, func(g GroupColumn) bool { return g.path == "tags" })
	if d.Spec.Format == spec.FormatInflux && hasAllTags && u.timed {
		u.ByFieldNames = true
		u.fieldNames = d.column(stream.FieldNames, stream.Number)
	}
}

// ofRecord reports whether a name inside the source has the same value in all rows of a record.
func (s *Source) ofRecord(name string) bool {
	if f, isDerived := s.find(name); isDerived {
		return !slices.ContainsFunc(f.checked.Reads, func(r expression.Read) bool { return !s.ofRecord(r.Name) })
	}
	if t := s.Spec.Time; name == spec.OwnTime {
		return t == nil && !s.Spec.Format.HasOwn(name) || t != nil && t.Field != name && s.ofRecord(t.Field)
	}
	return !stream.InValue(name) || strings.HasPrefix(name, stream.Outer) || name == metaTopic || name == metaPartition
}

// Identity returns the identity of a row of the batch that was derived last. ok is false if the row lacks a value.
// Empty strings alone are no identity either: Protobuf gives them for fields that are not set.
func (r *Deriver) Identity(b *stream.Batch, row int) (id unique.ID, ok bool) {
	u, values := &r.source.Unique, r.identity[:0]
	if ok = u.timed; ok {
		values = binary.BigEndian.AppendUint64(values, uint64(b.Times[row]))
	}
	for i := range u.by {
		v := r.GroupValue(u.by[i], b.Partition, row)
		if v == nil {
			return id, false
		}
		values, ok = append(binary.AppendUvarint(values, uint64(len(v))), v...), ok || len(v) > 1
	}
	r.identity = values
	id = unique.IDOf(values)
	if u.ByFieldNames {
		id = id.Toggle(r.FieldNames(row))
	}
	return id, ok
}

// FieldNames returns the hash of a row's field names that is mixed into its identity under Unique.ByFieldNames.
func (r *Deriver) FieldNames(row int) uint64 {
	return uint64(r.In.Numbers[r.source.Unique.fieldNames][row])
}

// UniqueOf returns the rules of a topic's unique. They are zero if it has none.
func (p *Plan) UniqueOf(topic string) unique.Rules {
	if source, ok := p.SourceOf(topic); ok {
		return p.Sources[source].Unique.Rules
	}
	return unique.Rules{}
}

// LongestWithin returns the longest unique.within of the plan's sources, ns; 0 if none has a unique.
func (p *Plan) LongestWithin() (within int64) {
	for _, s := range p.Sources {
		within = max(within, s.Unique.Within)
	}
	return within
}
