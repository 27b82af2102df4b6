package csvrecords

import (
	"bufio"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestShapesOfRealFiles(t *testing.T) {
	f := func(time, text string, want ...string) {
		t.Helper()
		o := Options{Named: map[string]Use{time: Time, "kwh": Number, "column_4": Number}, Time: time, Certain: true}
		got := strings.Split(read(t, text, o), "\n")
		matches := len(got) == len(want)
		for i := 0; matches && i < len(want); i++ {
			matches = strings.Contains(got[i], want[i])
		}
		if !matches {
			t.Errorf("%q with the time %s:\n got %q\nwant %q", text, time, got, want)
		}
	}
	const apart = "Datum;Zeit;kWh\n31.01.2026;10:00;1\n"
	f("Datum+Zeit", apart, `{"kwh":1,"Datum+Zeit":"2026-01-31 10:00"}`)
	f("Datum", apart, `"Datum":"2026-01-31"`, "`--time Datum+Zeit`")
	f("Zeit", apart, "`--time Datum+Zeit`")
	f("t", apart, "`--time Datum+Zeit`")
	f("to day", "from day,from hour,to day,to hour\n2026-01-31,23:45,2026-02-01,0:00", "{", "`--time to_day+to_hour`")
	f("d+h", "h,d\n9:00 PM,1/2/26\n1:00 AM,1/13/26", `"2026-01-02 9:00 PM"`, `"2026-01-13 1:00 AM"`)
	f("d+h", "d,h\n2026-01-31 00:00:00,10:00\n2026-01-31,", `"2026-01-31 10:00"`, "{}")
	f("d+h", "d,h\n2026-01-31,10:00-10:15\n2026-01-31,10:15-10:30", "{", "{", "looks like an interval")
	f("t", "t\n2026-01-31 10:00-10:15\n2026-01-31 10:15-10:30", "{", "{", "looks like an interval")
	f("t", "t\n2026-01-31 04:00-05:00\n2026-01-31 04:30-05:00", "{", "{")
	f("t", "t\n2026-01-31 04:00-05:00\n2026-07-31 03:00-04:00\n2026-07-31 09:00-04:00", "{", "{", "{")
	f("t", "t\n46024.5", "{", "count of days")
	f("t", "t,id\n1,=\"007\"", `"id":"007"`)
	f("t", "\"t,kwh\"\n\"1,2\"", "is quoted as a whole")
	f("t", "T,UTC\nt,kwh\n1,2", "If the earlier line is a title, remove it")
	f("UTC+1", "UTC+1,kwh\n1,2", `{"UTC+1":1,"kwh":2}`)

	const index = ",kWh\n2026-01-31 10:00,1\n"
	f("column_1", index, `{"column_1":"2026-01-31 10:00","kwh":1}`)
	f("t", index, "`--time column_1`")
	f("t", "2026-01-31 10:00,1\n", "`--time column_1`")
	f("column_1", ",kwh\n", "has a time in column_1")
	f("d+h", "d,h\n46024,10:00", "error: 2: the date 46024 seems to be a spreadsheet")
	f("column_1", "kwh,Column1\n1,2", `{"kwh":1,"column_1":2}`)
	f("column_1", "31.01.2026;1,5;2,5;3,5\n", `{"column_1":"2026-01-31","column_2":"1,5","column_3":"2,5","column_4":3.5}`)
	f("column_1+column_2", "2026-01-31,10:00\n", `{"column_1+column_2":"2026-01-31 10:00"}`)
	f("column_1", ",Model\n,kWh\nDD.MM.YYYY,[Wh]\n31.01.2026,1\n", `"kwh":1`, "header is on line 2", "begins on line 4")
	f("t", "t;a;b;123456-654321\n1;;;0,5;", `{"t":1,"column_4":0.5}`)

	f("t", "t,kwh,v\n1,2,3\nt,v,kwh\n2,3,2", `"kwh":2`, "error: 3: this line is a second header")
	f("t", "t,kwh\n1,2\nt,v,kwh\n2,3,2", `"kwh":2`, "error: 3: this line is a second header")
	f("column_1", ",kwh,v\n1,2,3\n,v,kwh\n2,3,2", `"kwh":2`, "error: 3: this line is a second header")
	f("t", "t,kwh\n1,2\nT,kWh,\n2,3", `"kwh":2`, `"kwh":3`)
	f("t", "t,kwh\n1,2\nwhen,volts\n2,3", "{", "{", "{", "line 3 looks like another header")
	f("t", "t,kwh,PH\nUTC,kWh,pH\n1,2,7", `{"t":1,"kwh":2`, "line 2 has neither a time nor a number")
	f("t", "t,kwh,PH\nUTC,pH,kWh\n1,7,2", "look like the header")
	f("t", "t,kwh\n1,2\nMade in,Cologne", "{", "{")

	f("t", "t\tkwh\n01.02.2026\t1.234\n02.02.2026\t987", "1.234", "987", "`--decimal comma`")
	f("t", "t\tkwh\n1\t1.234\n2\t0.5", "1.234", "0.5")
	f("t", "t,kwh\n1,\n", `{"t":1}`, "column kwh: no row has a value")
}

func TestRowsOfUnits(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		got := strings.Split(read(t, text, options), "\n")
		if !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("%q:\n got %q\nwant %q", text, got, want)
		}
	}
	f("t,x,y\nUTC+1,m3,1/min\n\n,%,\n1,2,3\n", `{"t":1,"x":2,"y":3}`, "lines 2, 4 have neither")
	f("t,x,y\ns,°C\n1,2,3\n", `{"t":1,"x":2,"y":3}`, "line 2 has neither")
	f("t,x,y\nUTC+01:00,°C,PM2.5 ug/m3\n1,2,3\n", `{"t":1,"x":2,"y":3}`, "line 2 has neither")

	// These rows are data, so they become records, which the pipeline reports as bad.
	f("t,power_w\n1,ERR\n", `{"t":1,"power_w":"ERR"}`)
	f("t,power_w,x\nnow,ERR,2\n", `{"t":"now","power_w":"ERR","x":2}`)
	f("t,power_w\nnow,$2\n", `{"t":"now","power_w":2}`)
	f("t,power_w\n?2026-01-31,ERR\n", `{"t":"?2026-01-31","power_w":"ERR"}`)
	f("t,site,on,x\n,north,true,NA\n", `{"site":"north","on":true}`)
	f("t,power_w\n1,2\ns,W\n", `{"t":1,"power_w":2}`, `{"t":"s","power_w":"W"}`)
	f("t,power_w\ns,W,V\n", "2: the header has 2 columns")
	f("t,power_w\na,W\nb,W\nc,W\nd,W\ne,W\nf,W\n1,2\n", `{"t":"f"`, `{"t":1,`, "lines 2, 3, 4, 5, 6 have")
	f("t,site,text,x\n,north,door open,\n1,south,fine,2\n", `{"site":"north","text":"door open"}`, `{"t":1,`)
	f("t,power_w\n?12:30,ERR\n1,2\n", `{"t":"?12:30"`, `{"t":1,`)
	if got := read(t, "level,text\nWARN,low\n", Options{Certain: true}); got != `{"level":"WARN","text":"low"}` {
		t.Errorf("without a time column: %s", got)
	}
}

func TestLookingAheadIsLimitedInBytes(t *testing.T) {
	for _, rest := range []string{strings.Repeat(",1", 1000), "," + strings.Repeat("x", 25_000)} {
		header := "t" + strings.Repeat(",x", strings.Count(rest, ",")) + "\n"
		in := strings.NewReader(header + strings.Repeat("01/02/2026"+rest+"\n", 3000))
		r, _, err := Open(bufio.NewReader(in), Options{Named: options.Named, Time: "t"})
		if err == nil {
			_, err = r.Next()
		}
		if err == nil || !strings.Contains(err.Error(), "--dates dmy") || in.Len() == 0 {
			t.Errorf("%d bytes are unread, and the error is %v", in.Len(), err)
		}
	}
}

// Splitting a row allocates its cells, so the allocated bytes show how often it was split.
func TestLineBreaksInCellsTakeLinearWork(t *testing.T) {
	allocated := func(breaks int) uint64 {
		text := strings.Repeat(",", 10_000) + `"` + strings.Repeat("a\n", breaks) + "\"\n"
		r := rows{in: bufio.NewReader(strings.NewReader(text)), separator: ','}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if row := r.next(); len(row.cells) != 10_001 {
			t.Fatalf("%d cells, %v", len(row.cells), row.err)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(1), allocated(190); many > 2*few {
		t.Errorf("one line break takes %d bytes, and 190 take %d", few, many)
	}
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		got := strings.Split(read(t, text, options), "\n")
		if !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("%q:\n got %q\nwant %q", text, got, want)
		}
	}
	f("t,\"Power\n(W)\",\"a\r\nb\r\nc\"\n1,2,3\n", `{"t":1,"power_w":2,"a b c":3}`)
	f("Title\n\"Power\n(W)\";t\n2;1\n2,1\n", `{"power_w":2,"t":1}`, "5: the header has 2", "the header is on line 2")
	f("\"Title\n\"t\",\"x\"\n1,2\n", `{"t":1,"x":2}`, "the header is on line 2")

	f("t,x,y\n1,2\n2,3,4\n3", `{"t":1,"x":2}`, `"y":4`, `{"t":3}`, "line 2 has fewer cells than the header")
	f("t,x,y\n1,2,3\n2,3", `"y":3`, "3: the header has 3 columns, but this row has only 2. The file ends")
	f("t,x,y\n1;2;3\n", "2: the header has 3 columns, but this row has only 1. Separate")

	f("t;power_w;x\n1;1.000 zł;19%\n2;1,50 zł;0\n", `"power_w":1000,"x":0.19}`, `"power_w":1.50,"x":0}`)
	f("t,power_w\n1,R$ 1.000\n2,\"R$ 1,50\"\n", `"power_w":1000}`, `"power_w":1.50}`)
	f("t,power_w\n1,\"$1,200\"\n2,$0.50\n", `"power_w":1200}`, `"power_w":0.50}`)
	f("t,site,x,y\n1,19%,A 12,E 10\n", `"site":"19%","x":"A 12","y":"E 10"}`)
	f("t,x\n1,$1.990\n2,$12.500\n", `"x":1.990}`, `"x":12.500}`, "`--decimal comma` if it means 1990")
	f("t,x,y\n1,$1.990,0.5\n", `"x":1.990`, "no amount shows whether")
	f("t,x\n1,$1.990\n2,$0.5\n", `"x":1.990}`, `"x":0.5}`)
	f("t,x\n1,$5\n2,5 zł\n", `"x":5}`, `"x":"5 zł"}`, "several units", "1 of 2 values are not numbers")
	f("t,x\n1,19%\n2,7\n", `"x":0.19}`, `"x":7}`, "only some of its numbers have a percent sign")
	f("t;x\n1;1.990 zł\n", `"x":"1.990 zł"}`, "1 of 1 values are not numbers")
	f("t;power_w\n1;1.990 zł\n", "could mean 1.990 or 1990")
}
