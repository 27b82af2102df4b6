package functions

import (
	"math"
	"math/bits"
	"slices"
)

// This file sorts several columns at once, for the exact quantiles of a Few.
//
// It uses a sorting network, which compares the same pairs of rows whatever their values are. So one vector instruction
// serves several columns, and there is no branch that the processor could mispredict. The network is Batcher's merge
// exchange (Knuth, TAOCP 3, 5.2.2), which works for any number of rows. Five rows take these passes:
//
//	bit   first   distance   the rows that are compared
//	4     0       4          0-4
//	2     0       2          0-2  1-3
//	2     2       2          2-4
//	1     0       1          0-1  2-3
//	1     1       3          1-4
//	1     1       1          1-2  3-4
//
// That makes 3 comparisons for each value with 10 rows, 8 with 50 rows and 11 with 100.

// keyRow has a key for each column. A key is an integer with the same order as its value (see flip), and -0 comes
// before +0, as it does in samples.
type keyRow [FewColumns]int64

// missingKey is the key of a missing value, which is sorted after all others.
const missingKey = math.MaxInt64

// sortedColumns is a table whose columns are each in ascending order.
type sortedColumns []keyRow

// at returns the value that has the index i in a column.
func (s sortedColumns) at(i, column int) float64 {
	return math.Float64frombits(uint64(flip(s[i][column])))
}

// sort returns the columns of a table in ascending order, in the memory of buf if that is large enough.
func (a *arithmetic) sort(buf sortedColumns, values []float64, rows, stride, columns int) sortedColumns {
	keys := slices.Grow(buf[:0], rows)[:rows]
	a.toKeys(keys, values, stride, columns)
	highestBit := (1 << bits.Len(uint(rows-1))) / 2
	for bit := highestBit; bit > 0; bit /= 2 {
		a.exchange(keys, bit, 0, bit, columns)
		for higher := highestBit; higher > bit; higher /= 2 {
			a.exchange(keys, bit, bit, higher-bit, columns)
		}
	}
	return keys
}

// toKeys fills all rows of keys from a table of values.
func toKeys(keys []keyRow, values []float64, stride, columns int) {
	for row := range keys {
		to := keys[row][:columns]
		for i, x := range values[row*stride:][:columns] {
			key := flip(int64(math.Float64bits(x)))
			if x != x {
				key = missingKey
			}
			to[i] = key
		}
	}
}

// exchange is one pass of the network. It compares each row for which row&bit == first with the one at a distance after
// it, and moves the smaller keys to the earlier row.
func exchange(keys []keyRow, bit, first, distance, columns int) {
	// Setting the bit lets the carry of the addition pass over it.
	for row := first; row+distance < len(keys); row = ((row|bit)+1)&^bit | first {
		early := keys[row][:columns]
		late := keys[row+distance][:columns]
		for i, a := range early {
			b := late[i]
			early[i] = min(a, b)
			late[i] = max(a, b)
		}
	}
}
