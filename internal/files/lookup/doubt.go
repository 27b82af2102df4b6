package lookup

// Doubt says why a line of a table may have been misread, and what to do about it. Msg has no final full stop.
type Doubt struct {
	Line   int
	Column string // its name in the spec; empty if the doubt is about the whole file
	Msg    string
}

// WithEncodingDoubt returns the same rows as a table with an EncodingDoubt, which may be nil.
func (t *Table) WithEncodingDoubt(d *Doubt) *Table {
	doubted := *t
	doubted.encoding = d
	return &doubted
}

// EncodingDoubt returns nil unless the file may be in another encoding than the one in which it was read.
func (t *Table) EncodingDoubt() *Doubt { return t.encoding }

// WithShortRows returns the same rows as a table that knows how many of them had fewer cells than the header.
func (t *Table) WithShortRows(count, firstLine int) *Table {
	noted := *t
	noted.shortRows = count
	noted.firstShortLine = firstLine
	return &noted
}

// ShortRows returns what WithShortRows was given.
func (t *Table) ShortRows() (count, firstLine int) { return t.shortRows, t.firstShortLine }
