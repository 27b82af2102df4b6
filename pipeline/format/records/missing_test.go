package records

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestWhichNumbersAreMissing(t *testing.T) {
	const deep = `format: json, fields: ["**", "**[:]"], `
	for _, c := range []struct{ source, value, want string }{
		{deep + `missing: -9999`, `{"a":-9999,"b":-9998,"c":-9999.0,"o":{"d":-9.999e3},"w":[1,-9999]}`, "b=-9998 w_each[1 NaN]"},
		{deep + `missing: {"temp*": [-999], pressure: 65535, "*e": 7}`, `{"temp1":-999,"temp2":65535,"temperature":7,"pressure":65535,"x":-999}`, "temp2=65535 x=-999"},
		{deep + `missing: {az: 1, "el.x": 2}`, `{"az":{"x":1,"w":[1,2]},"el":{"x":2,"y":2}}`, "az.w_each[NaN 2] el.y=2"},
		{deep + `missing: {"w[:]": 1, "v[*]": 2}`, `{"w":[1,1],"v":[1,2,1]}`, "v_each[1 NaN 1] w_each[NaN NaN]"},
		{deep + `missing: [0, 1], booleans: true`, `{"on":true,"off":false,"n":1,"w":[0,false,true,1]}`, "off=0 on=1 w_each[NaN 0 1 NaN]"},
		{`format: json, fields: [a, b, on], missing: [0, -9999]`, `{"a":" -9999.0","b":"5","on":false}`, "b=5 on=0"},
		{`format: json, map: {a: b}, missing: {a: 1}`, `{"a":1,"c":1}`, "c=1"},
		{`format: json, within: p, fields: [a, $record.a, $record.c], map: {$record.a: b}, missing: {$record.p.a: 1, $record.c: 1}`, `{"a":1,"c":1,"p":{"a":1}}`, "b=1"},
		{`format: json, within: p, fields: [a, $record.c], missing: 1`, `{"c":1,"p":[{"a":1},{"a":2}]}`, "a=2"},
		{`format: json, missing: 9.9e37`, `{"a":9.900000302096328e37}`, "a=9.900000302096328e+37"}, // JSON has no floats.
		{`format: json, missing: -9999`, `{"$value":-9999,"$other":1}`, "$other=1"},
		{deep + `missing: {$value: 1, $w: 2}`, `{"$value":1,"$w":[1,2],"a":1}`, "$w_each[1 NaN] a=1"},
		{`format: json, fields: [a, b], missing: [inf]`, `{"a":"inf","b":"2"}`, "b=2"},
		{`format: influx, missing: 65535`, `m a=65535i,b=65535u,c=65535,d=1`, "d=1"},
	} {
		if got := operated(t, selecting(t, c.source), c.value); got != c.want {
			t.Errorf("%s of %s:\ngot  %s\nwant %s", c.source, c.value, got, c.want)
		}
	}
}

// As a float, 999999999 is 1e9. That must not make 1e9 missing in a field that can tell them apart.
func TestOnlyFloatsAreComparedAsFloats(t *testing.T) {
	const source = `fields: ["*", "*[:]"], missing: [999999999, 9.9e37, 3.4028235e38, 1e-60, 1e60]`
	const data = `{"on":true,"d":[1e9,9.9e37],"f":[999999999,9.9e37,3.4028234e38,0,2],"i":[1000000000,999999999],"b":[],"s":[]}`
	for _, schema := range arraySchemas[:2] {
		got := operated(t, newChanging(t, source, schema).serde, written(t, schema, data))
		if want := "d_each[1e+09 NaN] f_each[NaN NaN NaN 0 2] i_each[1e+09 NaN]"; got != want {
			t.Errorf("%s: got %s, want %s", schema.Type, got, want)
		}
	}
}

// Integers of 2^63 or more cannot be kept exactly, which is no reason to refuse the one that stands for no value.
func TestLargestUint64CanBeMissing(t *testing.T) {
	schema := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message R { uint64 u = 1; double v = 2; }`}
	const reads = `fields: v, unique: u, `
	for _, c := range []struct{ source, data, want string }{
		{reads + `missing: 18446744073709551615`, `{"u":"18446744073709551615","v":1}`, "v=1"},
		{reads + `missing: 18446744073709551615`, `{"u":"18446744073709551614","v":1}`, "field u: an integer of 2^63 or more"},
		{reads + `missing: 7`, `{"u":"18446744073709551615","v":1}`, "field u: an integer of 2^63 or more"},
	} {
		if got := operated(t, newChanging(t, c.source, schema).serde, written(t, schema, c.data)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s of %s: got %s, want %s", c.source, c.data, got, c.want)
		}
	}
}

// where and the event time are also evaluated for records that cannot be decoded as a whole.
func TestMissingInRecordsThatCannotBeDecoded(t *testing.T) {
	s := selecting(t, `format: json, fields: v, where: kind != nil, derive: {at: "t ?? u"}, time: at, missing: [-9999]`)
	var all []*kgo.Record
	for i, value := range []string{`{"v":"x","kind":-9999,"t":1700000001}`, `{"v":"x","kind":1,"t":-9999,"u":1700000002}`, `{"v":1,"kind":{},"t":-9999,"u":1700000003}`} {
		all = append(all, &kgo.Record{Topic: "t", Offset: int64(i), Timestamp: time.Unix(17e8, 0), Value: []byte(value)})
	}
	var rows Buffer
	rows.Reserve(len(all))
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, all, &rows); err != nil {
		t.Fatal(err)
	}
	b := rows.Batches[0]
	if len(b.Bad) != 1 || fmt.Sprint(b.Times, b.Bad[0].Times) != "[1700000001000000000 1700000003000000000] [1700000002000000000]" {
		t.Errorf("the rows have the times %v, and the bad records are %+v", b.Times, b.Bad)
	}
}

func TestFieldWithDeclaredNumbersHasNotVanished(t *testing.T) {
	for source, rest := range map[string]string{"": countErrors, "fields: status,": "operations: max", "where: status != nil,": countErrors} {
		synctest.Test(t, func(t *testing.T) {
			f := newTraffic(t, asJSON+source+" missing: -9999", rest)
			f.quiet(2*time.Minute, oldRequest)
			f.quiet(3*time.Minute, `{"route":"/a","ms":3,"status":-9999}`)
			f.alarm(wasCommon, bareRequest)
		})
	}
}
