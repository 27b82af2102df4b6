package lookup

// Choices returns the Notation.Choices of a column. A hash of cells has to include them, because the same text can be
// another number under other conventions.
func (t *Table) Choices(column int) string { return t.notation.Choices(column) }
