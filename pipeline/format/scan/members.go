package scan

// Members reads the members of objects and arrays. Only one goroutine may use it.
type Members struct{ values [1]Value }

// Each reads the object or the array that begins at a byte of a record, which another scanner has
// accepted. It calls each with every member. Elements have no key.
func (m *Members) Each(record []byte, start int, each func(key []byte, v Value) error) error {
	s, object, leaf := Scanner{b: record, at: start + 1, values: m.values[:]}, record[start] == '{', want{}
	for more := !s.take('}') && !s.take(']'); more && s.err == nil; more = s.take(',') {
		var key []byte
		if object {
			s.next()
			key = s.unescaped()
			s.take(':')
		}
		if s.value(&leaf, 0); s.err == nil {
			s.err = each(key, m.values[0])
		}
	}
	return s.err
}
