package codec

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/codec/internal/scan"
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
	kinds   []kind
}{
	"org.apache.kafka.connect.data.Date":      {"date", []kind{kindInt}},
	"org.apache.kafka.connect.data.Time":      {"time-millis", []kind{kindInt}},
	"org.apache.kafka.connect.data.Timestamp": {"timestamp-millis", []kind{kindLong}},
	"io.debezium.time.Date":                   {"date", []kind{kindInt}},
	"io.debezium.time.Time":                   {"time-millis", []kind{kindInt}},
	"io.debezium.time.MicroTime":              {"time-micros", []kind{kindLong}},
	"io.debezium.time.NanoTime":               {"time-nanos", []kind{kindLong}},
	"io.debezium.time.Timestamp":              {"timestamp-millis", []kind{kindLong}},
	"io.debezium.time.MicroTimestamp":         {"timestamp-micros", []kind{kindLong}},
	"io.debezium.time.NanoTimestamp":          {"timestamp-nanos", []kind{kindLong}},
	"io.debezium.time.MicroDuration":          {"duration-micros", []kind{kindLong, kindDouble}}, // a double in old releases
	"io.debezium.time.NanoDuration":           {"duration-nanos", []kind{kindLong}},
}

// connect gives n the logical type that a connect.name stands for, unless it has one. parameters are
// its connect.parameters. The members of n are converted already.
func (n *node) connect(name string, parameters any) {
	switch t := connectTimes[name]; {
	case n.logical != "":
	case slices.Contains(t.kinds, n.kind):
		n.logical, n.byName = t.logical, true
	case name == connectDecimal && n.kind == kindBytes:
		byName, _ := parameters.(map[string]any)
		if scale, err := strconv.ParseInt(text(byName["scale"]), 10, 32); err == nil {
			n.logical, n.scale = "decimal", int(scale)
		}
	case (name == variableDecimal || n.name == variableDecimal) && n.hasScaleAndValue():
		n.logical = "decimal"
	}
}

// IsConnectTime reports whether the field at a path is a time by its connect.name alone. To other
// readers of Avro it is a plain number.
func (s *Schema) IsConnectTime(path string) bool {
	at, err := s.locate(path)
	if err != nil {
		return false
	}
	found, _ := s.find(at) // after an error there are none
	return slices.ContainsFunc(found, func(f field) bool {
		return slices.ContainsFunc(f.typ.members(), func(m *node) bool { return m.byName })
	})
}

func (n *node) hasScaleAndValue() bool {
	is := func(f field, name string, k kind) bool { return f.name == name && f.typ.kind == k }
	return len(n.fields) == 2 && is(n.fields[0], "scale", kindInt) && is(n.fields[1], "value", kindBytes)
}

// isStructure reports whether n is a record whose fields are values of their own. Globs do not enter
// a decimal: its scale is no measurement.
func (n *node) isStructure() bool { return n.kind == kindRecord && n.logical == "" }

// DecimalAdvice says how to get numbers instead of the decimals that Connect's JsonConverter writes.
const DecimalAdvice = "Kafka Connect writes decimals in base64: set decimal.handling.mode=double in Debezium, " +
	"or decimal.format=NUMERIC in the JsonConverter of another connector, or use Avro"

// decimalHint returns the advice, for the end of a message, if a value in a record of JSON that should
// be a number looks like such a decimal.
func decimalHint(found *scan.Value, text, record []byte) string {
	has := func(part string) bool { return bytes.Contains(record, []byte(part)) }
	_, err := base64.StdEncoding.DecodeString(string(text))
	switch {
	case found.Kind == scan.Nest && has(`"scale"`) && has(`"value"`):
	case found.Kind == scan.Text && err == nil && (bytes.HasSuffix(text, []byte("=")) || has(connectDecimal)):
	default:
		return ""
	}
	return "; " + DecimalAdvice
}
