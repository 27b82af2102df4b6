package textparts

import "bytes"

// Split returns part i of a line, where 0 is the first and -1 the last. Every separator counts, also within quotes.
func (m *Marks) Split(line []byte, i int, separator []byte) []byte {
	if len(separator) == 0 {
		return nil
	}
	if i < 0 {
		i += bytes.Count(line, separator) + 1
	}
	for rest, at := m.seek(line, i); at <= i && rest != nil; at++ {
		part, after, _ := bytes.Cut(rest, separator)
		m.note(at+1, after)
		if at == i {
			return part
		}
		rest = after
	}
	return nil
}
