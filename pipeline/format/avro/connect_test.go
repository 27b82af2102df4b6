package avro

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

const variableSchema = `{"type":"record","name":"VariableScaleDecimal","namespace":"io.debezium.data","fields":[
	{"name":"scale","type":"int"},{"name":"value","type":"bytes"}],"connect.name":"io.debezium.data.VariableScaleDecimal"}`

func TestTypesByConnectName(t *testing.T) {
	const connect, debezium, four = "org.apache.kafka.connect.data.", "io.debezium.time.", "\x08"
	for _, c := range []struct {
		typ, name, more, body string
		want                  float64
	}{
		{"int", connect + "Date", "", four, 4 * 86400},
		{"int", connect + "Time", "", four, 4e-3},
		{"long", connect + "Timestamp", "", four, 4e-3},
		{"bytes", connect + "Decimal", `,"connect.parameters":{"scale":"2"}`, "\x02\xff", -0.01},
		{"bytes", connect + "Decimal", `,"connect.parameters":{"scale":"-2"},"logicalType":"decimal","scale":-2`, "\x02\x07", 700},
		{"int", debezium + "Date", "", four, 4 * 86400},
		{"int", debezium + "Time", "", four, 4e-3},
		{"long", debezium + "MicroTime", "", four, 4e-6},
		{"long", debezium + "NanoTime", "", four, 4e-9},
		{"long", debezium + "Timestamp", "", four, 4e-3},
		{"long", debezium + "MicroTimestamp", "", four, 4e-6},
		{"long", debezium + "NanoTimestamp", "", four, 4e-9},
		{"long", debezium + "MicroDuration", "", four, 4e-6},
		{"double", debezium + "MicroDuration", "", "\x00\x00\x00\x00\x00\x00\x10\x40", 4e-6},
		{"long", debezium + "NanoDuration", "", four, 4e-9},
		{"int", debezium + "Year", "", four, 4},
		{"long", debezium + "Date", "", four, 4}, // not the type that the name is defined for
		{"long", debezium + "Timestamp", `,"logicalType":"timestamp-micros"`, four, 4e-6},
	} {
		s := mustParse(t, inRecord(fmt.Sprintf(`["null",{"type":%q,"connect.name":%q%s}]`, c.typ, c.name, c.more)))
		if b, err := decodeRow(s, []stream.Column{{Path: "x"}}, []byte("\x02"+c.body)); err != nil || b.Numbers[0][0] != c.want {
			t.Errorf("%s as %s: got %v, %v; want %v", c.name, c.typ, b, err, c.want)
		}
	}
}

func TestConnectNameGivesUnitOfTime(t *testing.T) {
	s := mustParse(t, inRecord(`{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`))
	for _, unit := range []string{"s", "us"} {
		if b, err := decodeRow(s, []stream.Column{{Path: "x", Form: stream.Time, Unit: unit}}, []byte{10}); err != nil || b.Times[0] != 5000 {
			t.Errorf("with unit %s: got %v, %v", unit, b, err)
		}
	}
}

func TestVariableScaleDecimal(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"a","type":`+variableSchema+`},
		{"name":"b","type":["null","io.debezium.data.VariableScaleDecimal"]},
		{"name":"c","type":{"type":"array","items":"io.debezium.data.VariableScaleDecimal"}},{"name":"n","type":"int"}]}`)
	const a, c = "\x02\x04\x00\x7d", "\x04" + "\x00\x02\x01" + "\x03\x02\xf9" + "\x00"
	var columns []stream.Column
	for i, path := range []string{"a", "a.scale", "b", "b.scale", "c[1]", "n"} {
		columns = append(columns, stream.Column{Path: path, Slot: i})
	}
	for b, want := range map[string]string{"\x02\x04\x04\x06\xd6": "[[12.5] [1] [17.5] [2] [-700] [3]]", "\x00": "[[12.5] [1] [NaN] [NaN] [-700] [3]]"} {
		if row, err := decodeRow(s, columns, []byte(a+b+c+"\x06")); err != nil || fmt.Sprint(row.Numbers) != want {
			t.Errorf("got %v, %v; want %s", row, err, want)
		}
	}
	for _, glob := range []string{"**", "a.*", "*.scale"} {
		if fields, err := s.Expand(glob); err != nil || strings.Contains(fmt.Sprint(fields), "scale") {
			t.Errorf("%s takes %v, %v", glob, fields, err)
		}
	}
	// An id beyond 2^53 keeps its digits, whatever the sign of its scale.
	for body, want := range map[string]int64{"\x00\x10\x01\x00\x00\x00\x00\x00\x00\x01": 1<<56 + 1, "\x01\x10\x01\x00\x00\x00\x00\x00\x00\x01": (1<<56 + 1) * 10} {
		row, err := decodeRow(mustParse(t, inRecord(variableSchema)), []stream.Column{{Path: "x", Form: stream.Key}}, []byte(body))
		if err != nil || stream.GroupValue(row.Texts[0][0]).Integer() != want {
			t.Errorf("got %v, %v; want %d", row, err, want)
		}
	}
}
