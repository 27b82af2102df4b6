package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides whether an edit of a lookup table concerns records that have been read.
//
// A worker never sees the table of the version before it. So each commit stores hashes of the rows that can have applied
// so far, which are those whose since is at or before Checkpoint.Largest, the largest event time that was read. The next
// version hashes its own rows up to the same time. If a partition has been read up to 15 April:
//
//	the edit                            the hashes     the open windows
//	a new price from 20 April           are equal      continue, as if the price had always been there
//	a new price from 10 April           differ         are recomputed, or else continue with the old prices so far
//	any row of a table without since    differ         the same
//	other cells in an unused column     one is equal   continue
//	$3.50 in place of the price 3.5     one is equal   continue
//
// These hashes are beside the Identity and not in it, because they move with event time, and because pipelines without
// an Identity need them for their Basis. The Fingerprint has a hash of the whole tables, so that workers agree on them.

// TableMark identifies the rows of one lookup that apply up to some event time. Their order makes no difference.
type TableMark struct {
	// Lookup is a hash of the lookup's definition. A lookup with another one shows in the Identity and in the accumulators.
	Lookup uint32
	// AllColumns and UsedColumns are hashes of the rows. The first stays the same if the spec reads other columns, and
	// the second if a column is edited that the spec does not read.
	AllColumns, UsedColumns uint32
	// Values is a hash of the same rows as the spec reads them. It stays the same if a value is written in another way.
	// HasValues is false in the commits of 0.5.0, which lack it.
	Values    uint32
	HasValues bool
	// InWhere says that the table decides which rows count, and IsDated that it has a since column. They are not stored.
	InWhere, IsDated bool
}

// TablesSection returns the content of SectionTables.
func TablesSection(marks []TableMark) string {
	var b []byte
	for _, m := range marks {
		b = binary.BigEndian.AppendUint32(b, m.Lookup)
		b = binary.BigEndian.AppendUint32(b, m.AllColumns)
		b = binary.BigEndian.AppendUint32(b, m.UsedColumns)
	}
	return string(b)
}

// SetTables stores the marks of a partition's tables in a checkpoint, whose Largest and CommittedThrough must be set.
// marksThrough returns the marks up to an event time.
//
// SectionValues has two words for each mark in SectionTables: its Values, and those up to lastFinalTime.
func (c *Checkpoint) SetTables(marksThrough func(eventTime int64) []TableMark) {
	marks := marksThrough(c.Largest)
	ofFinalWindows := marksThrough(c.lastFinalTime())
	var values []byte
	for i := range marks {
		values = binary.BigEndian.AppendUint32(values, marks[i].Values)
		values = binary.BigEndian.AppendUint32(values, ofFinalWindows[i].Values)
	}
	c.Sections[SectionTables] = TablesSection(marks)
	c.Sections[SectionValues] = string(values)
}

// lastFinalTime returns the latest event time that a record can have which the partition has given to a final window.
func (c *Checkpoint) lastFinalTime() int64 {
	if c.CommittedThrough == stream.None {
		return stream.None
	}
	return min(c.Largest, c.CommittedThrough-1)
}

// tableMarks returns the stored marks. finalValues has the Values of each up to lastFinalTime, and is empty if the commit
// has no values.
func (c *Checkpoint) tableMarks() (marks []TableMark, finalValues []uint32) {
	const markSize, valuesSize = 3 * wordSize, 2 * wordSize
	for b := []byte(c.Sections[SectionTables]); len(b) >= markSize; b = b[markSize:] {
		marks = append(marks, TableMark{
			Lookup:      binary.BigEndian.Uint32(b),
			AllColumns:  binary.BigEndian.Uint32(b[wordSize:]),
			UsedColumns: binary.BigEndian.Uint32(b[2*wordSize:]),
		})
	}
	values := []byte(c.Sections[SectionValues])
	if len(values) != valuesSize*len(marks) {
		return marks, nil
	}
	for i := range marks {
		marks[i].Values = binary.BigEndian.Uint32(values[i*valuesSize:])
		marks[i].HasValues = true
		finalValues = append(finalValues, binary.BigEndian.Uint32(values[i*valuesSize+wordSize:]))
	}
	return marks, finalValues
}

// hasRowsOf reports whether any of the hashes shows that two marks of one lookup give each record the same values.
func (m TableMark) hasRowsOf(old TableMark) bool {
	return m.AllColumns == old.AllColumns || m.UsedColumns == old.UsedColumns || old.HasValues && m.Values == old.Values
}

// indexIn returns the index of the mark of the same lookup among others, or -1.
func (m TableMark) indexIn(others []TableMark) int {
	return slices.IndexFunc(others, func(o TableMark) bool { return o.Lookup == m.Lookup })
}

// EditedSince returns those of the marks whose lookups had other rows in an old version.
func EditedSince(old, marks []TableMark) (edited []TableMark) {
	for _, m := range marks {
		if i := m.indexIn(old); i >= 0 && !m.hasRowsOf(old[i]) {
			edited = append(edited, m)
		}
	}
	return edited
}

// editedTables returns the lookups that may give other values now for the records that a commit has read.
func (r Rules) editedTables(topic string, stored *Checkpoint) []TableMark {
	if r.Tables == nil {
		return nil
	}
	old, _ := stored.tableMarks()
	return EditedSince(old, r.Tables(topic, stored.Largest))
}

// editChangesFilter reports whether an edit may let records pass where that a commit has left out.
func (r Rules) editChangesFilter(topic string, stored *Checkpoint) bool {
	return slices.ContainsFunc(r.editedTables(topic, stored), func(m TableMark) bool { return m.InWhere })
}

// editSparesOpenWindows reports whether only tables differ from the commit of a position, and all records that it has read
// are in final windows. Reading records again would gain nothing then, and could cost the rows that unique remembers.
func (r Rules) editSparesOpenWindows(pos *Position) bool {
	stored := &pos.Checkpoint
	onlyTables := slices.Equal(stored.changedHashes(r.Fingerprint, r.Settings), []string{specfields.HashTables})
	return onlyTables && !r.otherZoneData(stored) && r.lastEndOf(stored.Largest) <= stored.CommittedThrough
}
