package engine

// This file counts what happened to records and to their rows. A row is one object of a record. Most
// records are one row, so only rows are counted as they are applied, and a record with several notes
// how the two counts differ.

// Counts say what happened to the offsets of a partition. The first six fields count rows: if a record
// holds several objects, each of them counts. Records and Rows give the two accounts.
type Counts struct {
	Aggregated int64 // in its windows
	Filtered   int64 // where was false or missing, or it is a deletion or a duplicate
	Late       int64 // all its windows were decided
	Skipped    int64 // its windows lack records from before the start, or it is a bad record under on_error: skip
	Bad        int64 // bad records that became dead letters
	Other      int64 // tombstones, control records, and records that were aborted or compacted

	Further     int64 // objects that are not the first of their record
	LatePartial int64 // of Aggregated: some of its windows were decided already
	Deleted     int64 // of Filtered: null at within
	Outside     int64 // of Filtered: in no span
	Duplicate   int64 // of Filtered: it repeats an earlier row
	Tombstones  int64 // of Other: records without a value

	// Early is how many more records are counted than the offset has passed: a record that waits for its span
	// has come before them. It falls when the offset passes them, which may be in another process.
	Early int64

	Extra Fates // how many more rows than records have each fate
}

// Fates counts records or rows. Each is in exactly one field, apart from LatePartial.
type Fates struct {
	Aggregated int64 // in at least one window
	Filtered   int64 // where was false or missing
	Deleted    int64 // null at within
	Outside    int64 // in none of the spans that another topic declares
	Duplicate  int64 // it repeats an earlier row, by source.unique
	Late       int64 // all its windows were decided
	Skipped    int64 // its windows lack records from before the start, or it is bad under on_error: skip
	Bad        int64 // in a dead letter, and not for being late
	Tombstones int64 // records without a value; they have no row
	Other      int64 // offsets without a record: transaction markers, aborted or compacted records

	LatePartial int64 // of Aggregated: late for some of its windows
}

// Add adds other to c.
func (c *Counts) Add(other Counts) {
	c.count(other.outcomes())
	c.Further += other.Further
	c.Early += other.Early
	c.Extra.add(other.Extra, 1)
}

// Offsets is the number of offsets that c counts.
func (c Counts) Offsets() int64 { return c.outcomes().Sum() - c.Further }

// Records says what happened to each offset. Its sum is Offsets.
func (c Counts) Records() Fates {
	f := c.outcomes()
	f.add(c.Extra, -1)
	return f
}

// Rows says what happened to each row. A record that has a value but no objects is one row. The sum is
// the number of records that have a value, plus Further.
func (c Counts) Rows() Fates {
	f := c.outcomes()
	f.Tombstones, f.Other = 0, 0
	return f
}

// outcomes returns the rows, and the offsets that have none.
func (c Counts) outcomes() Fates {
	return Fates{
		Aggregated: c.Aggregated, Filtered: c.Filtered - c.Deleted - c.Outside - c.Duplicate, Deleted: c.Deleted, Outside: c.Outside, Late: c.Late, Skipped: c.Skipped, Bad: c.Bad,
		Duplicate: c.Duplicate, Tombstones: c.Tombstones, Other: c.Other - c.Tombstones, LatePartial: c.LatePartial,
	}
}

// count is the inverse of fates.
func (c *Counts) count(f Fates) {
	c.Aggregated += f.Aggregated
	c.Filtered += f.Filtered + f.Deleted + f.Outside + f.Duplicate
	c.Duplicate += f.Duplicate
	c.Deleted += f.Deleted
	c.Outside += f.Outside
	c.Late += f.Late
	c.Skipped += f.Skipped
	c.Bad += f.Bad
	c.Other += f.Other + f.Tombstones
	c.Tombstones += f.Tombstones
	c.LatePartial += f.LatePartial
}

// countRecord counts one record by the fates of its rows. A record with refused rows has their fate.
// Any other has the fate of the row that got furthest.
func (c *Counts) countRecord(rows, refused Fates) {
	var record Fates
	switch {
	case refused.Bad > 0:
		record.Bad = 1
	case refused.Skipped > 0:
		record.Skipped = 1
	case rows.Aggregated > 0:
		record.Aggregated, record.LatePartial = 1, min(rows.LatePartial+rows.Late, 1)
	case rows.Late > 0:
		record.Late = 1
	case rows.Skipped > 0:
		record.Skipped = 1
	case rows.Outside > 0:
		record.Outside = 1
	case rows.Duplicate > 0:
		record.Duplicate = 1
	case rows.Filtered > 0:
		record.Filtered = 1
	default:
		record.Deleted = 1
	}
	rows.add(refused, 1)
	c.count(rows)
	rows.add(record, -1)
	c.Extra.add(rows, 1)
}

// Sum is the number of records or rows.
func (f Fates) Sum() int64 {
	return f.Aggregated + f.Filtered + f.Deleted + f.Outside + f.Duplicate + f.Late + f.Skipped + f.Bad + f.Tombstones + f.Other
}

func (f *Fates) add(other Fates, sign int64) {
	f.Aggregated += sign * other.Aggregated
	f.Filtered += sign * other.Filtered
	f.Deleted += sign * other.Deleted
	f.Outside += sign * other.Outside
	f.Duplicate += sign * other.Duplicate
	f.Late += sign * other.Late
	f.Skipped += sign * other.Skipped
	f.Bad += sign * other.Bad
	f.Tombstones += sign * other.Tombstones
	f.Other += sign * other.Other
	f.LatePartial += sign * other.LatePartial
}
