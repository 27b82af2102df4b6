package records

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file lets readers of sinks see results in line protocol as they see those in JSON.

// headerGroups has the names of the values in the key of a result, with commas between them.
const headerGroups = "aggrun-groups"

// appendGroupNames appends headerGroups if the encoder's results need it.
func appendGroupNames(headers []kgo.RecordHeader, encoder format.Encoder) []kgo.RecordHeader {
	if flat, ok := encoder.(format.Flattener); ok {
		return append(headers, kgo.RecordHeader{Key: headerGroups, Value: []byte(strings.Join(flat.GroupNames(), ","))})
	}
	return headers
}

// PlainResult returns the value of a record in a sink that has no schema id, and the format that it has.
// A result in another format is returned as plain JSON.
func PlainResult(r *kgo.Record) ([]byte, spec.Format) {
	i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == headerGroups })
	if i < 0 {
		return r.Value, spec.FormatJSON
	}
	names := strings.FieldsFunc(string(r.Headers[i].Value), func(c rune) bool { return c == ',' })
	for _, f := range formats.All {
		if f.ShowResult == nil {
			continue
		}
		if object := f.ShowResult(r.Value, r.Key, names); object != nil {
			return object, f.Name
		}
	}
	return r.Value, spec.FormatJSON
}
