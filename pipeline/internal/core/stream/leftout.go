package stream

import "slices"

// LeftOut describes the results that having and top have kept from being written.
type LeftOut struct {
	Results int
	// Unknown has the names that these settings use although no field has given such a result so far, each once.
	Unknown []UnknownName
}

// UnknownName is a name such as mean_sped, with the first sink whose results lacked it.
type UnknownName struct{ Name, Sink string }

// NoteUnknown adds a name to Unknown, unless it is there already.
func (l *LeftOut) NoteUnknown(name, sink string) {
	if !slices.ContainsFunc(l.Unknown, func(u UnknownName) bool { return u.Name == name }) {
		l.Unknown = append(l.Unknown, UnknownName{Name: name, Sink: sink})
	}
}

// Add adds what another commit has left out.
func (l *LeftOut) Add(other LeftOut) {
	l.Results += other.Results
	for _, u := range other.Unknown {
		l.NoteUnknown(u.Name, u.Sink)
	}
}
