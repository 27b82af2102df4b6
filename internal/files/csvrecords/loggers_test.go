package csvrecords

import (
	"strings"
	"testing"
)

func TestLoggers(t *testing.T) {
	check := func(o Options, text, want string) {
		t.Helper()
		if got := strings.ReplaceAll(read(t, text, o), "\n", " "); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
	check(options, "t;x\n31.8.2022,11:57:1.134;1", `{"t":"2022-08-31 11:57:01.134","x":1}`)
	check(options, "t,x\n2022-08-31 9:5:1,1", `{"t":"2022-08-31 9:05:01","x":1}`)

	const log = "Date,Time,Read Rate,Read Rate,\n31.8.2022,11:57:1.134,1,2,\nDate,Time,Read Rate,Read Rate,\n"
	check(options, log, "error: the header has no column t for the event time; use `--time Date+Time`, or choose one of Date, Time, Read Rate_1, Read Rate_2")
	joined := Options{Time: "Date+Time", Others: true}
	check(joined, log, `{"Read Rate_1":1,"Read Rate_2":2,"Date+Time":"2022-08-31 11:57:01.134"}`)
	joined.Named = map[string]Use{"read_rate_2": Label}
	check(joined, log, `{"Read Rate_1":1,"read_rate_2":2,"Date+Time":"2022-08-31 11:57:01.134"}`)
	joined.Named = map[string]Use{"read_rate": Label}
	check(joined, log, "error: the header has the column read_rate twice; write read_rate_1 or read_rate_2 in the spec, or rename one of them")
	check(Options{Time: "t_2", Named: map[string]Use{"t_2": Time}}, "t,t\n1,2", `{"t_1":1,"t_2":2}`)

	ymd := options
	ymd.Dates = "ymd"
	check(ymd, "t\n23/06/14\n99.1.2 3:04\n2023.06.14", `{"t":"2023-06-14"} {"t":"1999-01-02 3:04"} {"t":"2023-06-14"}`)
	check(ymd, "t\n14/06/2023", `{"t":"14/06/2023"}`)
}
