package influx

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// GroupNames implements format.Flattener.
func (e *encoder) GroupNames() (names []string) {
	for _, g := range e.tags.groups {
		names = append(names, g.Name)
	}
	return names
}

// ShowResult returns a result as plain JSON has it, without the values that are missing. Tags have no
// types, no null and no objects, so the group is taken from the record's key. It returns nil for any
// other value.
func ShowResult(value, key []byte, groups []string) []byte {
	var l line
	var values []json.RawMessage
	if len(groups) > 0 && json.Unmarshal(key, &values) != nil || len(values) != len(groups) || l.read(bytes.TrimSuffix(value, []byte("\n"))) != nil {
		return nil
	}
	fields := l.entries[l.tags:]
	if !l.timed || len(fields) < 2 || string(fields[0].key) != "window_size" || string(fields[1].key) != "count" {
		return nil
	}
	seconds, _ := strconv.ParseFloat(strconv.FormatInt(l.time, 10)+"e-9", 64) // rounded once
	object := appendMembers(append(format.AppendJSONNumber([]byte(`{"time":`), seconds), ','), fields[:2])
	for i, name := range groups {
		object = slices.Concat(stream.AppendJSONString(append(object, ','), []byte(name)), []byte(":"), values[i])
	}
	if len(fields) > 2 {
		object = appendMembers(append(object, ','), fields[2:])
	}
	return append(object, '}')
}
