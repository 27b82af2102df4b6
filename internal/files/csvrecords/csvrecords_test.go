package csvrecords

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

var options = Options{Named: map[string]Use{"t": Time, "site": Label, "power_w": Number, "on": Truth}, Time: "t", Others: true}

// read returns a line for each record and each note, and the error.
func read(t *testing.T, text string, o Options) string {
	t.Helper()
	var lines []string
	r, rest, err := Open(bufio.NewReader(strings.NewReader(text)), o)
	if rest != nil {
		if all, _ := io.ReadAll(rest); string(all) != text {
			t.Errorf("%q is left of %q", all, text)
		}
		return "no table"
	}
	for err == nil {
		var record Record
		switch record, err = r.Next(); {
		case errors.Is(err, io.EOF):
			return strings.Join(append(lines, r.Notes()...), "\n")
		case err != nil:
			err = fmt.Errorf("%d: %w", record.Line, err)
		case record.Bad != "":
			lines = append(lines, fmt.Sprintf("%d: %s", record.Line, record.Bad))
		case !json.Valid(record.Value):
			t.Errorf("%q gives %q", text, record.Value)
		default:
			lines = append(lines, string(record.Key)+string(record.Value))
		}
	}
	return strings.Join(append(lines, "error: "+err.Error()), "\n")
}

func TestExports(t *testing.T) {
	const want = `{"t":"2026-01-31 12:00","site":"Zürich","power_w":-1234.5}`
	for name, text := range map[string]string{
		"database":  "t,site,power_w,x\n2026-01-31 12:00,Zürich,-1234.5,NULL\n",
		"tabs":      "t\tsite\tpower_w\tx\n2026-01-31 12:00\tZürich\t-1234.5\t\\N",
		"quotes":    `"t", "site", "power_w" ` + "\r\n" + `"2026-01-31 12:00", "Zürich", "-1,234.5" ` + "\r\n\r\n",
		"German":    "sep=;\nT;Site;Power (W);\n31.01.2026 12:00;Zürich;-1.234,5;\n;;;\n",
		"French":    "t;site;power_w\n31/01/2026 12:00;Zürich;\u22121\u202f234,5\n",
		"American":  "t,site,power_w\n1/31/2026 12:00,Zürich,-01234.5\n",
		"Excel":     "t,site,power_w\n1/31/26 12:00,Zürich,-1234.5\n",
		"pandas":    ",t,site,power_w,x\n0,2026-01-31 12:00,Zürich,-1234.5,NaN\n",
		"two files": "t|site|power_w\n\ufefft|site|power_w\n2026-01-31 12:00|Zürich|-1234.5\n",
	} {
		if got := read(t, text, options); got != want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestValues(t *testing.T) {
	const assumed = " was read as 1.234, but no value shows which decimal mark the file uses. Use `--decimal point` if it means "
	for text, want := range map[string]string{
		"t,site\n1,007\n1,7\n1,1.10\n1,NA\n1,\"NULL\"": `{"t":1,"site":"007"} {"t":1,"site":7} {"t":1,"site":"1.10"} {"t":1,"site":"NA"} {"t":1,"site":"NULL"}`,
		"t,on,x\n1,t,TRUE":                             `{"t":1,"on":true,"x":true}`,
		"t,site\n1,\"a,\"\"b\"\"\r\nc\"\n2,5\" disk":   `{"t":1,"site":"a,\"b\"\nc"} {"t":2,"site":"5\" disk"}`,
		"topic,key,t,gps\nout,'-a,1,\"{\"\"x\"\":1}\"": `-a{"t":1,"gps":{"x":1}}`,

		// Other values decide.
		"t;x\n1;1.234\n2;2,5":         `{"t":1,"x":1234} {"t":2,"x":2.5}`,
		"t;x\n1;1.234\n2;2.5":         `{"t":1,"x":1.234} {"t":2,"x":2.5}`,
		"t;x;y\n1;1.234;0,5":          `{"t":1,"x":1234,"y":0.5}`,
		"t;x\n1;1,234":                `{"t":1,"x":1.234} column x: "1,234"` + assumed + "1234, or `--decimal comma` if it means 1.234",
		"t,x\n1,1.234":                `{"t":1,"x":1.234} column x: "1.234"` + assumed + "1.234, or `--decimal comma` if it means 1234",
		"t\n01/02/2026\n13/02/2026":   `{"t":"2026-02-01"} {"t":"2026-02-13"}`,
		"t\n01/02/2026\n01/13/2026":   `{"t":"2026-01-02"} {"t":"2026-01-13"}`,
		"t;x\n1;1.234":                "error: 2: column x: 1.234 could mean 1.234 or 1234; use --decimal point for the first, or --decimal comma for the second",
		"t,x\n1,\"1,234\"":            "error: 2: column x: 1,234 could mean 1234 or 1.234; use --decimal point for the first, or --decimal comma for the second",
		"t\n01/02/2026":               `error: 2: column t: "01/02/2026" is an ambiguous date; use --dates dmy if the day comes first, or --dates mdy if the month does`,
		"t,x\n1,2,5\n1\n":             `2: the header has 2 columns, but this row has 3; a cell that contains ',' must be quoted {"t":1} line 3 has fewer cells than the header, so its last columns were read as empty (1 such row)`,
		"t,site\n1,\"a\n2,b\n":        "error: 2: " + errQuote.Error(),
		"t,site\n1,\"a\n2,\"b\"\n":    "error: 2: " + errQuote.Error(),
		"t,x,x\n1,2,3":                `{"t":1,"x_1":2,"x_2":3}`,
		"when,x\n1,2":                 "error: the header has no column t for the event time; use --time to choose one of when, x",
		"t,x\n1,2\n2,#DIV/0!":         `{"t":1,"x":2} {"t":2,"x":"#DIV/0!"} column x: 1 of 2 values are not numbers and are not aggregated, such as "#DIV/0!" in line 3`,
		"t,x\n1,2 kW":                 `{"t":1,"x":"2 kW"} column x: 1 of 1 values are not numbers and are not aggregated, such as "2 kW" in line 2`,
		"Meters, all\n\nt,x\n1,2":     `{"t":1,"x":2} the header is on line 3, so the lines before it were skipped`,
		"t,site\n1,Z\xfcrich":         "error: 2: the file is not valid UTF-8. Save the file as UTF-8",
		"Reading, wait\n{\"t\":1}\n":  "no table",
		"[{\"t\":1,\"x\":2},\n{}]":    "no table",
		`"{\"t\":1,\"x\":2}"` + "\n1": "no table",
		"":                            "no table",
	} {
		if got := strings.ReplaceAll(read(t, text, options), "\n", " "); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestDoubtfulValues(t *testing.T) {
	const other = ", but other values use a different format. If it was misread, set the format with "
	for _, c := range [][2]string{
		{"t\n1/2/26\n12/25/99", `{"t":"2026-01-02"} {"t":"1999-12-25"}`},
		{"t\n26/12/25", `{"t":"2025-12-26"} column t: "26/12/25" was read as 2025-12-26. If the year comes first, use --dates ymd`},
		{"t,firmware\n1/2/26,1.2.10", `error: 2: column t: "1/2/26" is an ambiguous date; use --dates dmy if the day comes first, or --dates mdy if the month does`},
		{"t,x,y\n1,1.234,\"1,5\"", `{"t":1,"x":1.234,"y":1.5} column x: "1.234" was read as 1.234` + other + "--decimal"},
		{"t,x,y\n1,1.234,\"1,5\"\n2,0.5,1", `{"t":1,"x":1.234,"y":1.5} {"t":2,"x":0.5,"y":1}`},
		{"t;x\n1;1,5\n2;1.234\n3;2.5", `{"t":1,"x":1.5} {"t":2,"x":1234} {"t":3,"x":2.5} column x: "1.234" was read as 1234` + other + "--decimal"},
		{"t\n1/2/2026\n13/2/2026\n2/14/2026", `{"t":"2026-02-01"} {"t":"2026-02-13"} {"t":"2026-02-14"} column t: "1/2/2026" was read as 2026-02-01` + other + "--dates"},
		{"t,site\n1,3.56938E+14", `{"t":1,"site":"3.56938E+14"} column site: 3.56938E+14 seems to have lost digits in a spreadsheet. Format the column as a number or as text, and save the file again`},
	} {
		if got := strings.ReplaceAll(read(t, c[0], options), "\n", " "); got != c[1] {
			t.Errorf("%q:\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

func TestOptionsDecide(t *testing.T) {
	o := options
	o.Decimal, o.Dates = comma, monthFirst
	if got := read(t, "t;x\n01/02/2026;1.234", o); got != `{"t":"2026-01-02","x":1234}` {
		t.Error(got)
	}
}
