package functions

import "math"

var distinctValues = []Function{
	{
		Name: "count_distinct", Doc: "the number of distinct values, which may be strings",
		Formula: "the size of the set of `x` values, where -0 and 0 count as the same value", Empty: zeroOfNone, Source: "SQL COUNT(DISTINCT x)",
		Example: "count_distinct(x) of 3, 1, 4, 1 is 3",
		Unit:    NoUnit, Takes: Anything, Operation: true,
		Kind: Distinct, TextKind: Distinct, Value: of((*distinct).size),
		Traits: Traits{Safe, Ignored, Rises, Whole},
	},
	approxCountDistinct,
	{
		Name: "mode", Doc: "the most frequent value, or the smallest such value if there is a tie",
		Formula: "the smallest of the most frequent `x` values, where -0 and 0 count as the same value. " +
			"Numbers sort before strings, and strings are compared byte by byte", Empty: noneOfNone,
		Source:  "min of " + pythonStatistics + ".multimode",
		Example: "mode(x) of 4, 3, 1, 4, 3 is 3",
		Unit:    SameUnit, Takes: Values, Operation: true, Kind: Distinct, TextKind: Distinct,
		Value: of((*distinct).mode), Text: textOf((*distinct).modeText),
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
}

// distinct keeps each distinct value and its count, in the order in which the values first appeared.
//
// Most such sets hold numbers or integer ids, each of which fits in a word of 64 bits. These are kept in words, which is
// smaller and faster. The first value that does not fit moves all of them to keys, which takes any value. Neither the
// results nor the stored form depend on where the values are.
type distinct struct {
	// form says what the words stand for. It is noForm while the set is empty, and anyForm once the values are in keys.
	// It comes first, so that it shares a line of the processor's cache with the start of words.
	form  wordForm
	words wordCounts
	// keys is nil until it is first needed.
	keys *keyCounts
}

// takesWords reports whether values of a form can be added to d.words. If not, they can be added to d.keys.
func (d *distinct) takesWords(form wordForm) bool {
	if d.form != form {
		d.changeForm(form)
	}
	return d.form != anyForm
}

// changeForm prepares for a value of another form than d.form.
func (d *distinct) changeForm(form wordForm) {
	if d.form == noForm && form != anyForm {
		d.form = form
		return
	}
	d.useKeys()
}

// useKeys moves the values from words to keys, unless they are there already.
func (d *distinct) useKeys() {
	if d.form == anyForm {
		return
	}
	if d.keys == nil {
		d.keys = new(keyCounts)
	}
	d.copyWords(d.keys)
	d.words.reset()
	d.form = anyForm
}

// copyWords counts the values of d.words in to.
func (d *distinct) copyWords(to *keyCounts) {
	var buf [wordTextLength]byte
	for i, word := range d.words.words {
		key := d.form.appendKey(buf[:0], word)
		to.count(key, hashOfKey(key, d.form != numberForm), d.words.countOf(i))
	}
}

func (d *distinct) Add(_ []int64, values []float64) { d.AddWithRests(values, nil) }

// AddWithRests implements RestAccumulator.
func (d *distinct) AddWithRests(values, rests []float64) {
	for i, x := range values {
		rest := restAt(rests, i)
		if rest == 0 && d.takesWords(numberForm) {
			d.words.count(math.Float64bits(x+0), 1, len(values)) // -0 + 0 is 0
			continue
		}
		d.useKeys()
		d.keys.addNumber(x, rest)
	}
}

func (d *distinct) AddTexts(texts [][]byte) {
	for _, text := range texts {
		d.addKey(text, true, 1, len(texts))
	}
}

// addKey counts n occurrences of the value with a key, as keyCounts defines it. batch is the number of values that are
// being added together.
func (d *distinct) addKey(key []byte, isString bool, n int64, batch int) {
	form, word := wordOf(key, isString)
	if d.takesWords(form) {
		d.words.count(word, n, batch)
		return
	}
	d.keys.count(key, hashOfKey(key, isString), n)
}

func (d *distinct) AddRows(rows *Rows) {
	for i, x := range rows.X {
		switch {
		case x != x:
			d.AddTexts(rows.Strings[i : i+1])
		case rows.XRests != nil:
			d.AddWithRests(rows.X[i:i+1], rows.XRests[i:i+1])
		default:
			d.Add(nil, rows.X[i:i+1])
		}
	}
}

func (d *distinct) Merge(other Accumulator) {
	o := other.(*distinct)
	if o.form == noForm {
		return
	}
	inWords := d.takesWords(o.form)
	switch {
	case inWords:
		for i, word := range o.words.words {
			d.words.count(word, o.words.countOf(i), len(o.words.words))
		}
	case o.form == anyForm:
		for i, e := range o.keys.entries {
			d.keys.count(o.keys.key(i), e.hash, e.n)
		}
	default:
		o.copyWords(d.keys)
	}
}

func (d *distinct) Reset() {
	if d.form == anyForm {
		d.keys.reset()
	}
	d.words.reset()
	d.form = noForm
}

// Warm reads the memory to which the next value is likely to be added, so that the processor brings it into its cache. A
// caller with many sets finds this method by a type assertion. The result means nothing.
func (d *distinct) Warm() uint32 {
	sum := uint32(d.form) + uint32(len(d.words.slots)) // These two may lie in different lines of the cache.
	if words := d.words.words; len(words) > 0 {
		next := min(len(words), cap(words)-1)
		sum += uint32(words[:next+1][next])
	}
	return sum
}

// length returns the number of distinct values.
func (d *distinct) length() int {
	if d.form == anyForm {
		return len(d.keys.entries)
	}
	d.words.settle()
	return len(d.words.words)
}

// value appends the key of the value with the index i to buf, and also returns its type and its count. The caller
// must have called length since the set last changed.
func (d *distinct) value(buf []byte, i int) (key []byte, isString bool, n int64) {
	if d.form == anyForm {
		e := d.keys.entries[i]
		return append(buf, d.keys.key(i)...), e.hash&stringBit != 0, e.n
	}
	return d.form.appendKey(buf, d.words.words[i]), d.form != numberForm, d.words.countOf(i)
}

func (d *distinct) size() (float64, bool) { return float64(d.length()), true }

func (d *distinct) mode() (float64, bool) {
	switch d.form {
	case numberForm:
		return some(d.words.mostFrequentNumber())
	case anyForm:
		return some(d.keys.number(d.keys.mostFrequent()))
	}
	return none()
}

func (d *distinct) modeText() []byte {
	if d.form == noForm || d.form == numberForm {
		return nil
	}
	d.useKeys() // The result has to point to the bytes of a text.
	i := d.keys.mostFrequent()
	return chosen(d.keys.number(i), d.keys.key(i))
}
