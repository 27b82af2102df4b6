package stream

// GroupInput is a field or a part of a record's metadata that group_by reads, directly or through a derived field.
type GroupInput struct {
	Path    string
	Form    Form
	Without []string // the entries that do not count, if the form is Entries
}
