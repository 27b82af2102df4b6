package stream

import (
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/arrayfield"
)

// This file describes the fields whose operations are computed of a whole array. For the records [1, 2] and [3, 6]:
//
//	in fields   Elements      Path      Name        mean
//	wave[:]     EachElement   wave[:]   wave_each   [2, 4]
//	wave[*]     AllElements   wave[*]   wave_all    3
//
// Either way, the array is a single column in Batch.Texts, whose path is wave[*] (see elements.go).

// Each ends a name in the setting fields that selects each position of an array by itself.
const Each = arrayfield.Each

// MaxElements limits the length of an array whose positions are aggregated separately, since each has its own result.
const MaxElements = 65_536

// Elementwise says whether a field is an array, and how its elements are aggregated. Snapshots store the numbers.
type Elementwise uint8

// The values of Elementwise.
const (
	NoElements Elementwise = iota
	EachElement
	AllElements
)

// Elementwises lists the two ways to aggregate an array.
var Elementwises = []Elementwise{EachElement, AllElements}

// suffixes has what follows the array in the Path and in the Name of a field.
var suffixes = [...]struct{ path, name string }{
	EachElement: {Each, arrayfield.EachName},
	AllElements: {Every, arrayfield.AllName},
}

// CutElements splits an item of the setting fields into an array and what is selected of it. It returns NoElements, and
// the item as it is, unless that ends in [:] or [*].
func CutElements(item string) (array string, e Elementwise) {
	array, ending := arrayfield.CutItem(item)
	for _, e := range Elementwises {
		if ending == suffixes[e].path {
			return array, e
		}
	}
	return item, NoElements
}

// OfElements returns the field that stands for the elements of an array, which has a Path and a Name.
func OfElements(array Field, e Elementwise) Field {
	array.Path += suffixes[e].path
	array.Name += suffixes[e].name
	array.Elements = e
	return array
}

// ArrayPath returns the path of the array that a field stands for, or the field's own path if it is a single value.
func (f Field) ArrayPath() string { return strings.TrimSuffix(f.Path, suffixes[f.Elements].path) }

// ColumnPath returns the path of the column that a field is read into, which for an array ends in Every.
func (f Field) ColumnPath() string {
	if f.Elements == NoElements {
		return f.Path
	}
	return f.ArrayPath() + Every
}

// ArrayRules says how the column of a Field with Elements is filled.
type ArrayRules struct {
	// Elements is that of the field. With EachElement, an array of more than MaxElements makes its record bad.
	Elements Elementwise
	// Excluded lists the positions that are missing whatever a record has there, in ascending order.
	Excluded []int
}

// ArrayResult is the result of one operation of a field with EachElement.
type ArrayResult struct {
	// Result.Fields[Source][Index] is the place of this result. It has the value of a field without values.
	Source, Index int
	// Values has the result for each position, with NaN for no value. It is never empty, but nil if TooLarge is set.
	Values []float64
	// TooLarge says that the array is left out, because its result would not have fitted in a Kafka record.
	TooLarge bool
}

// ArrayAt returns the array that a result has in the place of Fields[source][i], or nil if that is null.
func (r *Result) ArrayAt(source, i int) []float64 {
	at, found := slices.BinarySearchFunc(r.Arrays, i, func(a ArrayResult, i int) int {
		return cmp.Or(cmp.Compare(a.Source, source), cmp.Compare(a.Index, i))
	})
	if !found {
		return nil
	}
	return r.Arrays[at].Values
}

// Arrays says which values of the results of an output are arrays, at the indexes of Result.Fields. It has nil for a
// source without any.
func (out Output) Arrays() [][]bool {
	bySource := make([][]bool, len(out.Sources))
	for source, fields := range out.Sources {
		if !slices.ContainsFunc(fields, func(f Field) bool { return f.Elements == EachElement }) {
			continue
		}
		for _, f := range fields {
			for range out.Operations {
				bySource[source] = append(bySource[source], f.Elements == EachElement)
			}
		}
	}
	return bySource
}
