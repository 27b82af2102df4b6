package spec

// This file reads sink.types and sink.timestamps.

// ValueType is a type that sink.types gives to a group or a result. A value of any of these types may also be null.
type ValueType string

// The values of sink.types.
const (
	// TypeString is text.
	TypeString ValueType = "string"
	// TypeLong is an integer of 64 bits.
	TypeLong ValueType = "long"
	// TypeDouble is a floating-point number of 64 bits.
	TypeDouble ValueType = "double"
	// TypeBoolean is true or false.
	TypeBoolean ValueType = "boolean"
)

// sinkTypes returns sink.types, or nil if it has no entries.
func (d decoder) sinkTypes() map[string]ValueType {
	var types map[string]ValueType
	for name := range entries(lookup(d.v, "sink", "types")) {
		if types == nil {
			types = map[string]ValueType{}
		}
		var typ ValueType
		d.into(&typ, "sink", "types", name)
		types[name] = typ
	}
	return types
}

// refuseTimestamps reports sink.timestamps for a format that has no place for them.
func refuseTimestamps(p Pipeline, refuse func(path, format string, args ...any)) {
	if p.Sink.Timestamps && p.Sink.Format == FormatInflux {
		refuse("sink.timestamps", "cannot be used with line protocol, in which a line has only one timestamp. "+
			"Remove this setting, and choose that timestamp with sink.time")
	}
}
