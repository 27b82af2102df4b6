package records

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file makes the dead letters of records of which only some rows are late.

// cut is the body of a record with several rows.
type cut struct {
	by   format.Splitter
	body []byte
	rows int
}

// partsOf returns Batch.Part for a complete batch. cuts has an item for each of its Multi.
func partsOf(b stream.Batch, cuts []cut) func(rows []int) any {
	return func(rows []int) any {
		first, _ := slices.BinarySearch(b.Offsets, b.Offsets[rows[0]])
		at, _ := slices.BinarySearchFunc(b.Multi, b.Offsets[first], func(m stream.MultiRow, offset int64) int { return cmp.Compare(m.Offset, offset) })
		numbers := make([]int, len(rows))
		for i, row := range rows {
			numbers[i] = int(b.Multi[at].Numbers[row-first])
		}
		return newPart(b.Record(first).(*kgo.Record), cuts[at], numbers)
	}
}

// newPart removes the rows from r that do not have one of these numbers, which ascend from 1. A schema
// id stays in front.
func newPart(r *kgo.Record, c cut, numbers []int) part {
	rows := make([]int, len(numbers))
	for i, n := range numbers {
		rows[i] = n - 1
	}
	value := c.by.Only(c.body, rows)
	front, ok := bytes.CutSuffix(r.Value, c.body)
	if !ok {
		front = nil
	}
	r.Value = slices.Concat(front, value) // This copies value, which may point into the fetch.
	return part{r, fmt.Sprintf("%s of %d", ranges(numbers), c.rows)}
}

// part is a record with only some objects of the original.
type part struct {
	*kgo.Record
	objects string // which ones, for headerObjects
}

// ranges writes ascending numbers as in 1-3,7.
func ranges(numbers []int) string {
	var all []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[0]+n {
			n++
		}
		text := strconv.Itoa(numbers[0])
		if n > 1 {
			text += "-" + strconv.Itoa(numbers[n-1])
		}
		all, numbers = append(all, text), numbers[n:]
	}
	return strings.Join(all, ",")
}
