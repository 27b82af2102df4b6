package records

import (
	"bytes"
	"slices"
	"strings"
)

// This file says how a record is counted that has null at the path of within. In a change stream that is a deletion.
// Elsewhere the record merely has no reading, like an uplink that could not be decoded, and counts as filtered. Neither
// gives a row, so no result depends on the difference.

// newRowNames are the fields in which change streams have the state of a row after its change, in lower case.
var newRowNames = []string{"after", "fulldocument", "newimage", "new", "new_values"}

// nullIsDeletion reports whether null at the path of within means that something was deleted.
func (rs *rowDecoder) nullIsDeletion(body []byte) bool {
	within := rs.deriver.source.Spec.Within
	if within == "payload" { // Kafka Connect's JsonConverter can wrap a tombstone, and writes the schema first.
		return bytes.HasPrefix(bytes.TrimLeft(body, "{ \t\r\n"), []byte(`"schema"`))
	}
	for name := range strings.SplitSeq(strings.ToLower(within), ".") {
		if slices.Contains(newRowNames, name) {
			return true
		}
	}
	return false
}
