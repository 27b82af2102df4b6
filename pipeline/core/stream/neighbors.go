package stream

// AllNeighbors reports whether each element of a list and the one after it are in order.
func AllNeighbors[T any](list []T, inOrder func(a, b T) bool) bool {
	for i := 1; i < len(list); i++ {
		if !inOrder(list[i-1], list[i]) {
			return false
		}
	}
	return true
}
