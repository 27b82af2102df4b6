// Package toplevel names the fields at the top of a spec, by which a file is recognized as one.
package toplevel

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"github.com/aggrun/aggrun"
)

// Names returns the fields that a spec can have at its top level, in alphabetical order.
func Names() []string { return slices.Clone(names()) }

// names reads schema.json, which is generated from schema.cue and is much cheaper to read.
var names = sync.OnceValue(func() []string {
	var schema struct{ Properties map[string]json.RawMessage }
	if err := json.Unmarshal([]byte(aggrun.JSONSchema()), &schema); err != nil {
		panic(err) // schema.json is part of the program, and a test reads it
	}
	return slices.Sorted(maps.Keys(schema.Properties))
})
