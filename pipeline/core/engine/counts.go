package engine

// This file counts the outcomes of records and of their rows.
//
// A row is one object of a record. Most records are one row, so only rows are counted as they are applied. A record
// with several rows also notes how the two counts differ, and the counts of records are derived from that.
//
// For example, take a record with three objects, of which two are aggregated and where filters one out. It adds 2 to
// Aggregated, 1 to Filtered, and 2 to Further. The record as a whole counts as aggregated, so Extra gets 1 aggregated
// and 1 filtered. Then Rows has 2 aggregated and 1 filtered, Records has 1 aggregated, and Offsets is 1.
//
// A window is final once it has been committed. A span is a window that a record of another topic declares.

// Counts say what happened to the offsets of a partition. The first six fields do not overlap, and count rows: if a
// record holds several objects, each of them counts. Records and Rows return the counts by record and by row.
type Counts struct {
	Aggregated int64 // rows that are in at least one window
	Filtered   int64 // rows for which where was false or missing, and also Deleted, Outside and Duplicate
	Late       int64 // rows whose windows were all final
	Skipped    int64 // rows whose windows lack records from before the start, dismissed ones, and bad ones under on_error: skip
	Bad        int64 // rows of bad records that became dead letters
	Other      int64 // tombstones, control records, and records that were aborted or compacted

	Further     int64 // the objects that are not the first of their record
	LatePartial int64 // the part of Aggregated for which some windows were already final
	Deleted     int64 // the part of Filtered that has null at the path that within names
	Outside     int64 // the part of Filtered that is in no span
	Duplicate   int64 // the part of Filtered that repeats an earlier row
	Tombstones  int64 // the part of Other that is records without a value

	// Early is how many records are counted although the offset has not passed them, because an earlier record still
	// waits for its span. It gets +1 when such a record is applied, and -1 when the offset passes it. That may happen
	// in a later commit or in another process, so Early can be negative. The offset has moved by Offsets() - Early.
	Early int64

	// Extra says, for each outcome, how many more rows than records have it.
	Extra Outcomes
}

// Outcomes counts the outcomes of records or of rows. Each of them is in exactly one field, apart from LatePartial.
type Outcomes struct {
	Aggregated int64 // it is in at least one window
	Filtered   int64 // where was false or missing
	Deleted    int64 // it has null at the path that within names
	Outside    int64 // it is in none of the spans that another topic declares
	Duplicate  int64 // it repeats an earlier row, according to source.unique
	Late       int64 // all its windows were final
	Skipped    int64 // its windows lack records from before the start, or it is dismissed, or bad under on_error: skip
	Bad        int64 // it is in a dead letter, for another reason than being late
	Tombstones int64 // it is a record without a value, which has no row
	Other      int64 // it is an offset without a record: a transaction marker, or an aborted or compacted record

	LatePartial int64 // the part of Aggregated that was late for some of its windows
}

// Add adds other to c, such as the counts of a commit to the totals of its partition.
func (c *Counts) Add(other Counts) {
	c.addOutcomes(other.outcomes())
	c.Further += other.Further
	c.Early += other.Early
	c.Extra.add(other.Extra, 1)
}

// Offsets returns the number of offsets that c counts.
func (c Counts) Offsets() int64 { return c.outcomes().Sum() - c.Further }

// Records says what happened to each offset. Its sum is Offsets.
func (c Counts) Records() Outcomes {
	records := c.outcomes()
	records.add(c.Extra, -1)
	return records
}

// Rows says what happened to each row. A record that has a value but no objects is one row. The sum is the number of
// records that have a value, plus Further.
func (c Counts) Rows() Outcomes {
	rows := c.outcomes()
	rows.Tombstones = 0
	rows.Other = 0
	return rows
}

// outcomes returns the outcomes of the rows, together with the offsets that have no row. It takes the parts out of
// Filtered and Other, because these do not include them in Outcomes.
func (c Counts) outcomes() Outcomes {
	return Outcomes{
		Aggregated:  c.Aggregated,
		Filtered:    c.Filtered - c.Deleted - c.Outside - c.Duplicate,
		Deleted:     c.Deleted,
		Outside:     c.Outside,
		Duplicate:   c.Duplicate,
		Late:        c.Late,
		Skipped:     c.Skipped,
		Bad:         c.Bad,
		Tombstones:  c.Tombstones,
		Other:       c.Other - c.Tombstones,
		LatePartial: c.LatePartial,
	}
}

// addOutcomes adds the outcomes of some rows, or of offsets without a row, to c. It is the inverse of outcomes.
func (c *Counts) addOutcomes(f Outcomes) {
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

// countRecord counts one record and its rows. refused has the rows that were refused, which are Bad or Skipped as
// on_error says, and rows has all others. It does not change Further, which is counted once for each batch.
//
// A record with refused rows has their outcome. Any other record has the outcome of the row that got furthest on its
// way into a window.
func (c *Counts) countRecord(rows, refused Outcomes) {
	var record Outcomes
	switch {
	case refused.Bad > 0:
		record.Bad = 1
	case refused.Skipped > 0:
		record.Skipped = 1
	case rows.Aggregated > 0:
		record.Aggregated = 1
		record.LatePartial = min(rows.LatePartial+rows.Late, 1) // It is 1 if any row was late for any window.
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

	// All rows are counted, and Extra gets the rows minus the record.
	rows.add(refused, 1)
	c.addOutcomes(rows)
	rows.add(record, -1)
	c.Extra.add(rows, 1)
}

// Sum returns the number of records or rows.
func (f Outcomes) Sum() int64 {
	return f.Aggregated + f.Filtered + f.Deleted + f.Outside + f.Duplicate +
		f.Late + f.Skipped + f.Bad + f.Tombstones + f.Other
}

// add adds other to f if sign is 1, and subtracts it if sign is -1.
func (f *Outcomes) add(other Outcomes, sign int64) {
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
