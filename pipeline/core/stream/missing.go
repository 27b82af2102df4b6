package stream

// This file describes how the numbers of source.missing become missing values. The decoders of the formats know nothing
// about them. They fill the columns as usual, and each column with a MissingRule is then corrected in place.

// MissingRule says which numbers in a column stand for no value. Its slots are in the same part of a Batch as the column.
type MissingRule struct {
	Numbers []float64
	// Probe is the slot whose numbers are compared with Numbers. It is the column's own, unless that cannot show what was
	// sent: Presence has no numbers, and Number has 0 and 1 for booleans too. A column of the form Quantity then stands in.
	Probe int
	// Sent is the slot that gets a copy of the column before it is corrected, or NoCopy. It is not among the Columns.
	Sent int
}

// NoCopy is the MissingRule.Sent of a column that only operations read.
const NoCopy = -1

// SentSlot returns the slot that has the values of a column as they were sent, as far as they are kept.
func (c Column) SentSlot() int {
	if c.Missing == nil || c.Missing.Sent == NoCopy {
		return c.Slot
	}
	return c.Missing.Sent
}
