package avro

import (
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file knows the types that Kafka Connect and Debezium give by a name. Their converters write it
// as connect.name, mostly without a logicalType.

// The names of decimals. A VariableScaleDecimal is a record of a scale and an unscaled value.
const (
	connectDecimal  = "org.apache.kafka.connect.data.Decimal"
	variableDecimal = "io.debezium.data.VariableScaleDecimal"
)

// connectTimes are the logical types that names stand for, with the kinds that carry them. Debezium's
// Year is a plain number, and its Zoned and Iso types are strings in ISO 8601, so they need no row.
var connectTimes = map[string]struct {
	logical string
	kinds   []format.Kind
}{
	"org.apache.kafka.connect.data.Date":      {"date", []format.Kind{format.KindInt}},
	"org.apache.kafka.connect.data.Time":      {"time-millis", []format.Kind{format.KindInt}},
	"org.apache.kafka.connect.data.Timestamp": {"timestamp-millis", []format.Kind{format.KindLong}},
	"io.debezium.time.Date":                   {"date", []format.Kind{format.KindInt}},
	"io.debezium.time.Time":                   {"time-millis", []format.Kind{format.KindInt}},
	"io.debezium.time.MicroTime":              {"time-micros", []format.Kind{format.KindLong}},
	"io.debezium.time.NanoTime":               {"time-nanos", []format.Kind{format.KindLong}},
	"io.debezium.time.Timestamp":              {"local-timestamp-millis", []format.Kind{format.KindLong}},
	"io.debezium.time.MicroTimestamp":         {"local-timestamp-micros", []format.Kind{format.KindLong}},
	"io.debezium.time.NanoTimestamp":          {"local-timestamp-nanos", []format.Kind{format.KindLong}},
	"io.debezium.time.MicroDuration":          {"duration-micros", []format.Kind{format.KindLong, format.KindDouble}}, // a double in old releases
	"io.debezium.time.NanoDuration":           {"duration-nanos", []format.Kind{format.KindLong}},
}

// connect gives n the logical type that a connect.name stands for, unless it has one. parameters are
// its connect.parameters. The members of n are converted already.
func connect(n *format.Type, name string, parameters any) {
	switch t := connectTimes[name]; {
	case n.Logical != "":
	case slices.Contains(t.kinds, n.Kind):
		n.Logical, n.ByName = t.logical, true
	case name == connectDecimal && n.Kind == format.KindBytes:
		byName, _ := parameters.(map[string]any)
		if scale, err := strconv.ParseInt(text(byName["scale"]), 10, 32); err == nil {
			n.Logical, n.Scale = "decimal", int(scale)
		}
	case (name == variableDecimal || n.Name == variableDecimal) && hasScaleAndValue(n):
		n.Logical = "decimal"
	}
}

func hasScaleAndValue(n *format.Type) bool {
	is := func(f format.Member, name string, k format.Kind) bool { return f.Name == name && f.Type.Kind == k }
	return len(n.Fields) == 2 && is(n.Fields[0], "scale", format.KindInt) && is(n.Fields[1], "value", format.KindBytes)
}
