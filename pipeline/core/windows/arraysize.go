package windows

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file leaves arrays out of a result that would be too large. A broker refuses such a record, and that would hold up
// all later results of the shard. So the values of a result with arrays may take stream.MaxListBytes, and its longest
// arrays are left out until they do.
//
// Unlike a list, an array is measured in the format of the sink. Seven operations of 10,000 elements take 560 kB in Avro,
// and up to three times as much in JSON.
//
// The outcome must not depend on which fields a worker has met, or in which order. So fields without a value do not count,
// and the encoder of JSON leaves them out if it has to. Of two equally long arrays, the one with the later operation and
// then the later name goes first.

// sizedArray is an array of a result, with what decides whether it is left out.
type sizedArray struct {
	*stream.ArrayResult
	operation int
	field     string
	bytes     int
}

// fitArrays leaves out the arrays of a computed result for which there is no room. fields are those of its origin.
func (em *emitter) fitArrays(r *stream.Result, fields [][]stream.Field) {
	room := stream.MaxListBytes - em.bytesBesideArrays(r, fields)
	if em.measureArrays(r, fields, false) <= room { // This is quick, and nearly always enough.
		return
	}
	excess := em.measureArrays(r, fields, true) - room
	slices.SortFunc(em.sized, func(a, b sizedArray) int {
		return cmp.Or(cmp.Compare(len(b.Values), len(a.Values)), cmp.Compare(b.operation, a.operation), cmp.Compare(b.field, a.field))
	})
	for i := 0; i < len(em.sized) && excess > 0; i++ {
		a := em.sized[i]
		excess -= a.bytes
		a.Values = nil
		a.TooLarge = true
		r.Warnings |= stream.ValuesUnfit
	}
}

// bytesBesideArrays returns about the most that the group and the other values of a result take.
func (em *emitter) bytesBesideArrays(r *stream.Result, fields [][]stream.Field) int {
	size := 2 * len(r.Key) // The group is in the key and in the value.
	operations := len(em.readers)
	for source, values := range r.Fields {
		for i, v := range values {
			if !missing(v) && v != em.emptyValues[i%operations] {
				size += em.nameBytes(i%operations, fields[source][i/operations].Name) + em.mostNumberBytes()
			}
		}
	}
	for i := range r.Aggregates {
		_, text := r.Aggregate(i)
		size += em.aggregates.sizeInJSON(text)
		for _, item := range r.Items(i) {
			size += em.aggregates.sizeInJSON(item.Text)
		}
	}
	return size
}

// measureArrays fills em.sized with the arrays of a result, and returns the sum of their sizes. Unless exact is set, it
// assumes that each number is as long as any can be.
func (em *emitter) measureArrays(r *stream.Result, fields [][]stream.Field, exact bool) (total int) {
	em.sized = em.sized[:0]
	operations := len(em.readers)
	for i := range r.Arrays {
		a := sizedArray{ArrayResult: &r.Arrays[i], operation: r.Arrays[i].Index % operations}
		a.field = fields[a.Source][a.Index/operations].Name
		keyBytes := em.elementKeyBytes(&a)
		a.bytes = len(a.Values) * (keyBytes + em.mostNumberBytes())
		if exact && !em.plan.WritesAvro() {
			a.bytes = bytesAsText(a.Values, keyBytes)
		}
		a.bytes += em.nameBytes(a.operation, a.field)
		em.sized = append(em.sized, a)
		total += a.bytes
	}
	return total
}

// mostNumberBytes returns the most bytes that a number takes in the sink.
func (em *emitter) mostNumberBytes() int {
	if em.plan.WritesAvro() {
		return 8
	}
	return maxNumberBytes
}

// nameBytes returns about how many bytes an operation of a field takes beside its value.
func (em *emitter) nameBytes(operation int, field string) int {
	const punctuation = 4
	if em.plan.WritesAvro() {
		return punctuation
	}
	fieldBytes := len(field) + 3*(len(field)-utf8.RuneCountInString(field)) // A letter of another script becomes its number.
	return len(em.plan.Operations[operation].Name) + fieldBytes + len(em.plan.Naming.Template) + punctuation
}

// elementKeyBytes returns the most that each element of an array takes beside its number. That is 0 except in line
// protocol, where it has a key such as mean_wave_each_12=, in which some characters need a backslash.
func (em *emitter) elementKeyBytes(a *sizedArray) int {
	if !em.plan.WritesLines() {
		return 0
	}
	name := em.plan.Naming.Of(em.plan.Operations[a.operation].Name, a.field)
	size := len(name) + len("_=") + len(strconv.Itoa(len(a.Values)))
	for _, c := range name {
		if c <= ' ' || strings.ContainsRune(",=\\\x7f", c) {
			size += len(`\x7f`) - 1
		}
	}
	return size
}

// bytesAsText returns how many bytes some elements take in JSON or line protocol, each with a comma and a key.
func bytesAsText(values []float64, keyBytes int) (size int) {
	var room [32]byte
	for _, v := range values {
		switch magnitude := math.Abs(v); {
		case !missing(v) && magnitude <= math.MaxFloat64:
			notation := byte('f')
			if v != 0 && (magnitude < 1e-6 || magnitude >= 1e21) {
				notation = 'e'
			}
			size += keyBytes + len(strconv.AppendFloat(room[:0], v, notation, -1, 64)) + len(",")
		case keyBytes == 0: // Line protocol leaves such an element out.
			size += len("null,")
		}
	}
	return size
}
