package format

import "fmt"

// CheckResult panics if a result does not fit the encoder that was made for it.
func CheckResult(what string, ok bool, got, want int) {
	if !ok {
		panic(fmt.Sprintf("format: a result of %d %s for a schema of %d", got, what, want))
	}
}
