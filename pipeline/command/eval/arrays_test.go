package eval

import (
	"strings"
	"testing"
)

// evaluateFields computes the mean of some fields. settings begins with a comma, unless it is empty.
func evaluateFields(t *testing.T, fields, settings, input string) (rows, notes string) {
	t.Helper()
	rows, notes, err := evaluateWith(t.Context(), t, "t, fields: "+fields, "window: 1m, operations: [mean]"+settings, strings.NewReader(input))
	if err != nil {
		t.Fatalf("%s%s: %v", fields, settings, err)
	}
	return rows, notes
}

func TestArraysInEverySinkFormat(t *testing.T) {
	const input = `{"t":1704067200,"wave":[1,null,2]}
{"t":1704067201,"wave":[3,null,6]}
{"t":1704067260,"wave":[]}`
	const arrays = "count=2 mean_wave_each=[2,null,4]\ncount=1 mean_wave_each=<nil>\n"
	for format, want := range map[string]string{"avro": arrays, "json": arrays, "influx": "count=2 mean_wave_each_0=2 mean_wave_each_2=4\ncount=1\n"} {
		if rows, notes := evaluateFields(t, `["wave[:]"]`, ", sink: {format: "+format+"}", input); rows != want || notes != "" {
			t.Errorf("%s: got %q and %q, want %q", format, rows, notes, want)
		}
		_, notes := evaluateFields(t, `["wave[:]", "wav[:]", "wavy[*]"]`, ", sink: {format: "+format+"}", input)
		if strings.Count(notes, "[always-null]") != 2 || !strings.Contains(notes, "wav[:] is null") || !strings.Contains(notes, "wavy[*] is null") {
			t.Errorf("%s: arrays that no record has give %q", format, notes)
		}
	}
}

func TestArraysInATable(t *testing.T) {
	f := func(input, want string) {
		t.Helper()
		if rows, notes := evaluateFields(t, `["wave[:]", "wave[*]"]`, "", input); rows != want || notes != "" {
			t.Errorf("%.40q: got %q and %q, want %q", input, rows, notes, want)
		}
	}
	const means = " mean_wave_each=[2,4] mean_wave_all=3\n"
	// Like any listed column, it may be spelled differently, and the other columns are of no concern.
	f("t,Wave,x,x\n1704067200,\"[1,2]\",a,b\n1704067201,\"[3, 6]\",c,d\n", "count=2"+means)
	f("t,wave\n"+strings.Repeat("1704067200,\n", 5000)+"1704067201,\"[2,4]\"\n", "count=5001"+means)
}
