package results

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Long topics, names and values widen their columns for all lines that were fitted together.
func TestTableLinesUp(t *testing.T) {
	var out strings.Builder
	table := NewFormatter("table", &out, nil, 0).(*table)
	names := []string{"a_name_longer_than_a_column", "x"}
	records := []Record{
		{Topic: "a", Timestamp: time.Unix(0, 0), Names: names, Values: []any{1.5, "short"}},
		{Topic: "lsst.sal.MTMount.azimuth", Timestamp: time.Unix(1, 0), Names: names, Values: []any{1234567.0, "länger als eine Spalte"}},
	}
	for i := range records {
		table.Fit(&records[i])
	}
	for i := range records {
		table.Write(&records[i])
	}
	const want = `
TOPIC                     TIMESTAMP                 A_NAME_LONGER_THAN_A_COLUMN                       X
a                         1970-01-01T00:00:00.000Z                          1.5                   short
lsst.sal.MTMount.azimuth  1970-01-01T00:00:01.000Z                      1234567  länger als eine Spalte
`
	if out.String() != want[1:] {
		t.Errorf("got\n%s", &out)
	}
}

func tableOf(t *testing.T, layout Table, all ...Record) string {
	t.Helper()
	var out strings.Builder
	f := layout.Formatter(&out).(*table)
	for i := range all {
		f.Fit(&all[i])
	}
	for i := range all {
		if err := f.Write(&all[i]); err != nil {
			t.Fatal(err)
		}
	}
	return out.String()
}

func TestTableUsesItsWidth(t *testing.T) {
	r := Record{Topic: "meters-aggregated", Key: `["m1"]`, Names: []string{Time, WindowSize, Count, "meter"}, Values: []any{30.0, 60.0, 6.0, "m1"}}
	for i := range 7 {
		r.Names, r.Values = append(r.Names, fmt.Sprint("mean_volt", i)), append(r.Values, 230.123456)
	}
	if text := tableOf(t, Table{Width: 120, OneTopic: true}, r); !strings.Contains(text, "MEAN_VOLT6\n") {
		t.Errorf("120 columns have no room for eight fields:\n%s", text)
	}
	replaced := r
	replaced.Replaced = true
	for width := 70; width < 160; width++ {
		lines := strings.Split(tableOf(t, Table{Width: width}, replaced, r), "\n")
		if len(lines) != 4 || len(lines[0]) > width || len(lines[1]) > width || lines[1] != lines[2]+"  replaced" {
			t.Fatalf("in %d columns:\n%s", width, strings.Join(lines, "\n"))
		}
	}
}

func TestCalendarWindowsInTheirZone(t *testing.T) {
	layout := Table{Zone: func(string) *time.Location { return time.FixedZone("Europe/Berlin", 3600) }}
	midnight := float64(time.Date(2026, 12, 24, 23, 0, 0, 0, time.UTC).Unix())
	for size, want := range map[float64]string{86400: "2026-12-25", 3600: "2026-12-25 00:00 +01:00", 10: "2026-12-25 00:00:00 +01:00"} {
		r := Record{Topic: "out", Names: []string{Time, WindowSize, Count}, Values: []any{midnight + size/2, size, 7.0}}
		if got := strings.Join(strings.Fields(tableOf(t, layout, r)), " "); got != "SINK START (Europe/Berlin) COUNT out "+want+" 7" {
			t.Errorf("a window of %v s: %s", size, got)
		}
	}
}

func TestTableKeepsMilliseconds(t *testing.T) {
	for value, want := range map[float64]string{1798431048.379: "1798431048.379", 1798431048.5: "1798431048.500", 1798431048: "1798431048"} {
		r := Record{Topic: "machine", Names: []string{"at"}, Values: []any{value}}
		if got := tableOf(t, Table{Width: 80}, r); !strings.HasSuffix(got, " "+want+"\n") {
			t.Errorf("want %s, got\n%s", want, got)
		}
	}
}

func TestTableKeepsCents(t *testing.T) {
	for value, want := range map[float64]string{
		0.123456789:       "0.123457",
		1234.56:           "1234.56",
		9999.999:          "10000",
		12345.67:          "12345.67",
		123456.78:         "123456.78",
		-123456.7:         "-123456.70",
		123456:            "123456",
		1234567.891:       "1234567.89",
		-1234567890123.45: "-1234567890123.45",
		1e13:              "1e+13",
	} {
		r := Record{Topic: "bills", Names: []string{"total"}, Values: []any{value}}
		for _, width := range []int{-1, 80} {
			if got := tableOf(t, Table{Width: width}, r); !strings.HasSuffix(got, " "+want+"\n") {
				t.Errorf("want %s, got\n%s", want, got)
			}
		}
	}
}

func TestTerminalCountsHiddenColumns(t *testing.T) {
	r := Record{Topic: "orders"}
	for i := range 12 {
		r.Names = append(r.Names, fmt.Sprint("field", i))
		r.Values = append(r.Values, 1.0)
	}
	for width := 20; width < 160; width++ {
		heading, _, _ := strings.Cut(tableOf(t, Table{Width: width}, r), "\n")
		hidden := len(r.Names) - strings.Count(heading, "FIELD")
		if hidden > 0 && !strings.HasSuffix(heading, fmt.Sprintf("  +%d more", hidden)) {
			t.Errorf("in %d columns: %s", width, heading)
		}
	}
}

func TestCellsOfCSV(t *testing.T) {
	for value, want := range map[any]string{
		"a;=1+1;b":              `"a;=1+1;b"`,
		"a\t=1":                 "\"a\t=1\"",
		"=1":                    "'=1",
		"a,\"b\"\r\nc":          "\"a,\"\"b\"\"\r\nc\"",
		"\x1b[2J\u009b\r\u202e": `\u001b[2J\u009b\u000d\u202e`,
		"\x9b":                  "\ufffd",
		2678400.0:               "2678400",
		-1234567.5:              "-1234567.5",
		1e300:                   "1e+300",
	} {
		var out strings.Builder
		err := NewCSV(&out, nil).Write(&Record{Topic: "t", Key: "k;\a", Names: []string{"x;\a"}, Values: []any{value}})
		if err != nil || out.String() != `topic,key,"x;\u0007"`+"\n"+`t,"k;\u0007",`+want+"\n" {
			t.Errorf("%#v gives %q, %v", value, &out, err)
		}
	}
}
