package avro

import "testing"

func TestFallback(t *testing.T) {
	older := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"x","type":"int"},{"name":"t","type":"int"},
		{"name":"in","type":{"type":"record","name":"In","fields":[]}}]}`)
	newer := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"x","type":"int","default":1},
		{"name":"temp","aliases":["t"],"type":"int","default":0},
		{"name":"in","type":{"type":"record","name":"In","fields":[{"name":"gain","type":"double","default":-1.5}]}},
		{"name":"valid","type":"boolean","default":true},
		{"name":"site","type":["string","null"],"default":"a\"b"},
		{"name":"mode","type":{"type":"enum","name":"Mode","symbols":["ON"]},"default":"ON"},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"},"default":1500},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2},"default":"\u00ff"},
		{"name":"cfg","type":{"type":"record","name":"Cfg","fields":[{"name":"limits","type":{"type":"array","items":"int"}}]},"default":{"limits":[3,4]}},
		{"name":"maybe","type":["null","int"],"default":null},
		{"name":"unfit","type":"double","default":"NaN"},
		{"name":"none","type":"int"}]}`)
	for path, want := range map[string]string{
		"valid": "true", "site": `"a\"b"`, "mode": `"ON"`, "in.gain": "-1.5", "at": "1.5", "price": "-0.01", "cfg.limits[1]": "4",
		"temp": "t", "$record.temp": "$record.t",
		"x": "", "cfg.limits[2]": "", "maybe": "", "unfit": "", "none": "", "absent": "",
	} {
		if got, ok := newer.Fallback(older, path); ok != (want != "") || ok && (got != want || !newer.HasDefault(path)) {
			t.Errorf("%s: got %s, %t; want %s", path, got, ok, want)
		}
	}
}
