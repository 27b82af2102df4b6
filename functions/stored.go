package functions

import "math"

// This file defines how accumulators are stored in snapshots. The order in which values are written is the storage
// format, which other releases must be able to read; testdata/stored.txt records it. A decoded accumulator continues
// with exactly the same results as the original.

// Encoder receives the values that make up an accumulator, and serializes them in a format of its choice.
type Encoder interface {
	// Int writes an integer.
	Int(int64)
	// Float writes a float64. It must preserve all 64 bits, even those of a NaN, because hashes are written this way
	// too.
	Float(float64)
	// String writes a string of arbitrary bytes, which need not be UTF-8.
	String(string)
	// Count writes the number of items in the list that follows.
	Count(items int)
}

// bytesEncoder is an Encoder whose StringOf(b) does the same as String(string(b)), but without allocating the string.
type bytesEncoder interface{ StringOf([]byte) }

// Decoder returns the values that an [Encoder] received, in the same order. Each method reads what the Encoder's method
// of the same name wrote. The methods return no errors, so an implementation has to record them itself. It should
// reject an implausible Count, because memory is allocated for that many items.
type Decoder interface {
	Int() int64
	Float() float64
	String() string
	Count() int
}

// Encode writes the state of a to an Encoder, for a snapshot. a must come from [Make]. The kind of the
// accumulator is not written, and neither are the maximum gap, the maximum rate and the modulus of a [Track].
func Encode(a Accumulator, to Encoder) { a.(storable).store(coder{to: to}) }

// Decode restores the state that [Encode] wrote. a must be an empty accumulator of the same kind. It then continues
// with exactly the same results as the original.
func Decode(a Accumulator, from Decoder) { a.(storable).store(coder{from: from}) }

// storable is implemented by every accumulator. The same method both writes and reads, so that the two cannot disagree
// about the format.
type storable interface{ store(coder) }

// coder either writes the values that it is given pointers to, or overwrites them with values that it reads.
type coder struct {
	to   Encoder
	from Decoder // nil if the coder writes
}

func (c coder) int(v *int64) {
	if c.from != nil {
		*v = c.from.Int()
	} else {
		c.to.Int(*v)
	}
}

func (c coder) float(v *float64) {
	if c.from != nil {
		*v = c.from.Float()
	} else {
		c.to.Float(*v)
	}
}

func (c coder) bytes(v *[]byte) {
	if c.from != nil {
		*v = append((*v)[:0], c.from.String()...)
		return
	}
	if to, ok := c.to.(bytesEncoder); ok {
		to.StringOf(*v)
		return
	}
	c.to.String(string(*v))
}

// count encodes or decodes a length. When encoding, it writes and returns n. When decoding, it ignores n and returns
// the stored length.
func (c coder) count(n int) int {
	if c.from != nil {
		return c.from.Count()
	}
	c.to.Count(n)
	return n
}

func (c coder) small(v *int) {
	n := int64(*v)
	c.int(&n)
	*v = int(n)
}

// flag writes or reads a boolean. It also returns the value, because what follows often depends on it.
func (c coder) flag(v *bool) bool {
	n := int64(0)
	if *v {
		n = 1
	}
	c.int(&n)
	*v = n != 0
	return *v
}

// word writes or reads 64 arbitrary bits, such as a hash. They are passed as a float, because an encoding of integers
// that favours small values would only make them longer.
func (c coder) word(v *uint64) {
	f := math.Float64frombits(*v)
	c.float(&f)
	*v = math.Float64bits(f)
}

// storeList encodes or decodes a list: first its length, and then each element by calling item.
func storeList[T any](c coder, list *[]T, item func(*T)) {
	if n := c.count(len(*list)); c.from != nil {
		*list = padded((*list)[:0], n)
	}
	for i := range *list {
		item(&(*list)[i])
	}
}

func (t *tally) store(c coder) { c.int(&t.n) }

func (c *conditions) store(to coder) { to.int(&c.n) }

func (a *pair) store(c coder) {
	c.float(&a.hi)
	c.float(&a.lo)
}

func (s *sums) store(c coder) {
	s.s1.store(c)
	s.s2.store(c)
}

func (m *moments) store(c coder) {
	c.int(&m.n)
	c.float(&m.k)
	m.near.store(c)
	if c.flag(&m.wide) {
		f := m.widen()
		f.big.store(c)
		f.small.store(c)
		c.int(&f.up)
		c.int(&f.down)
	}
}

func (e *extent) store(c coder) {
	c.float(&e.least)
	c.float(&e.greatest)
}

func (s *samples) store(c coder) {
	if n := c.count(len(s.keys)); c.from != nil {
		s.grow(n)
	}
	for i := range s.keys {
		c.word(&s.keys[i])
	}
}

// EncodedSize estimates how many bytes the values take in a snapshot. Callers find this method by a type assertion.
func (d *distinct) EncodedSize() int {
	const perValue = 3 // The type, the length and the count usually take one byte each.
	if d.form == anyForm {
		return len(d.keys.keys) + len(d.keys.entries)*perValue
	}
	return len(d.words.words) * (wordTextLength + perValue)
}

// store encodes or decodes the values and their counts. The hashes are computed again when decoding, because the hash
// of a string differs between processes.
func (d *distinct) store(c coder) {
	var key []byte
	length := c.count(d.length())
	if to, ok := c.to.(keysEncoder); ok && d.form != anyForm {
		d.encodeWords(to)
		return
	}
	for i := range length {
		var n int64
		var isString bool
		if c.from == nil {
			key, isString, n = d.value(key[:0], i)
		}
		c.flag(&isString)
		c.bytes(&key)
		c.int(&n)
		if c.from != nil {
			d.addKey(key, isString, n, 1)
		}
	}
}

// keysEncoder is an Encoder that writes many distinct values at once, which is several times as fast. For each word,
// it does the same as Int(isString), String(prefix followed by the word's bytes, lowest first) and Int(count(i)).
type keysEncoder interface {
	Keys(isString int64, prefix []byte, words []uint64, count func(i int) int64)
}

func (d *distinct) encodeWords(to keysEncoder) {
	if d.form == numberForm {
		to.Keys(0, nil, d.words.words, d.words.countOf)
	} else {
		to.Keys(1, []byte{byte(d.form - textForm)}, d.words.words, d.words.countOf)
	}
}

func (i *instant) store(c coder) {
	c.int(&i.time)
	c.float(&i.value)
}

func (e *ends) store(c coder) {
	if c.flag(&e.any) {
		e.first.store(c)
		e.last.store(c)
	}
}

func (e *textEnds) store(c coder) {
	e.ends.store(c)
	c.bytes(&e.firstText)
	c.bytes(&e.lastText)
}

func (s *sketch) store(c coder) {
	c.int(&s.zeros)
	s.extent.store(c)
	for i := range s.sides {
		c.int(&s.sides[i].n)
		c.small(&s.sides[i].from)
		storeList(c, &s.sides[i].counts, c.int)
	}
}

func (r *ranked) store(c coder) {
	c.float(&r.y)
	c.float(&r.rest)
	r.instant.store(c)
	c.bytes(&r.text)
}

func (e *extentBy) store(c coder) {
	if c.flag(&e.any) {
		e.least.store(c)
		e.greatest.store(c)
	}
}

func (a *axis) store(c coder) {
	a.k.store(c)
	c.small(&a.e)
	a.sums.store(c)
}

func (c *comoments) store(to coder) {
	to.int(&c.n)
	c.x.store(to)
	c.y.store(to)
	c.xy.store(to)
	to.flag(&c.infinite)
}

func (c *cardinality) store(to coder) {
	storeList(to, &c.hashes, to.word)
	to.bytes(&c.ranks)
}
