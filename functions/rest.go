package functions

// Rest returns the rounding error of converting v to a float64, so that v is exactly float64(v) + Rest(v). It is 0 if
// the magnitude of v is at most 2^53.
//
// This lets 64-bit integers travel in columns of float64 without loss. Two integers are equal if both their float64
// values and their rests are equal, and the rests order integers that round to the same float64.
func Rest[T int64 | uint64](v T) float64 {
	high, low := float64(v>>32)*(1<<32), float64(v&(1<<32-1))
	return low - (float64(v) - high) // exact (Dekker 1971): float64(v) is the rounded sum of both
}
