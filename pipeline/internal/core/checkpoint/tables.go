package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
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
	// InWhere says that the table decides which rows count. It is not stored.
	InWhere bool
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

func (c *Checkpoint) tableMarks() (marks []TableMark) {
	const markSize = 3 * wordSize
	for b := []byte(c.Sections[SectionTables]); len(b) >= markSize; b = b[markSize:] {
		marks = append(marks, TableMark{
			Lookup:      binary.BigEndian.Uint32(b),
			AllColumns:  binary.BigEndian.Uint32(b[wordSize:]),
			UsedColumns: binary.BigEndian.Uint32(b[2*wordSize:]),
		})
	}
	return marks
}

// EditedSince returns those of the marks whose lookups had other rows in an old version.
func EditedSince(old, marks []TableMark) (edited []TableMark) {
	for _, m := range marks {
		i := slices.IndexFunc(old, func(o TableMark) bool { return o.Lookup == m.Lookup })
		if i >= 0 && old[i].AllColumns != m.AllColumns && old[i].UsedColumns != m.UsedColumns {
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
	return EditedSince(stored.tableMarks(), r.Tables(topic, stored.Largest))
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
	return onlyTables && !r.otherZoneData(stored) && r.lastEndOf(stored.Largest) <= stored.Closed
}

// EditedTables returns the lookups that may give other values now for the records before a position.
func EditedTables(pos *Position) []TableMark { return pos.editedTables }
