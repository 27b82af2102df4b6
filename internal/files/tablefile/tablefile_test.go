package tablefile

import (
	"bytes"
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

func parseText(text string) (*lookup.Table, error) {
	found, err := parse(strings.NewReader(text), "t.csv", Options{Needed: []string{"id"}})
	if err != nil {
		return nil, err
	}
	return found.Table, nil
}

func mustParse(t *testing.T, text string) *lookup.Table {
	t.Helper()
	table, err := parseText(text)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return table
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestWaysToSaveATable(t *testing.T) {
	const (
		header = "id,site_name,price,since\n"
		first  = "007,Köln,0.25,2026-01-31\n"
		second = "9223372036854775807,,1234.5,2026-02-01\n"
		plain  = header + first + second
		lines  = `{"id":"007","site_name":"K\u00f6ln","price":0.25,"since":"2026-01-31"}` + "\n" +
			`{"since":"2026-02-01", "id" : 9223372036854775807,"price":"1234.5"}`
		want = "007|Köln|0.25|2026-01-31 9223372036854775807||1234.5|2026-02-01 "
	)
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plain) }
	for name, text := range map[string]string{
		"plain":                 plain,
		"Excel, CSV UTF-8":      "\ufeff" + with("\n", "\r\n"),
		"Excel, Unicode text":   inUTF16("\ufeff"+with(",", "\t", "\n", "\r\n"), binary.LittleEndian),
		"Excel, German":         with(",", ";", "0.25", "0,25 €", "1234.5", "1.234,50 €", "2026-01-31", "31.01.2026", "2026-02-01", "01.02.2026"),
		"Excel, American":       with("0.25", "$0.25 ", "1234.5", `"$1,234.50 "`, "2026-01-31", "1/31/2026", "2026-02-01", "2/1/2026"),
		"Excel, French":         with(",", ";", "0.25", "0,25", "1234.5", "1\u202f234,5", "2026-01-31", "31/01/2026", "2026-02-01", "01/02/2026"),
		"Excel, Swiss":          with(",", ";", "1234.5", "1'234.5"),
		"Excel, unused cells":   with("\n", ",,\n") + ",,,,,\n,,,,,\n",
		"short rows":            with("since\n", "since,note,more\n", "01-31", "01-31,x"),
		"an array in an object": `{"count": 2, "meta": {"page": 1}, "errors": [], "rows": [` + strings.ReplaceAll(lines, "\n", ",\n") + "]}",
		"Excel, Polish":         with(",", ";", "0.25", "0,25 zł", "1234.5", "1\u00a0234,50\u00a0zł"),
		"Excel, Brazilian":      with(",", ";", "0.25", "R$ 0,25", "1234.5", " R$ 1.234,50 "),
		"Excel, francs":         with(",", ";", "0.25", "CHF 0.25", "1234.5", "CHF 1’234.50"),
		"Excel, a margin":       ",,,,\n," + with("\n", "\n,"),
		"Excel, wrapped header": with("site_name", "\"Site\nname\""),
		"LibreOffice":           with("2026-01-31", "01/31/26", "2026-02-01", "02/01/26", "Köln", `"Köln"`, "id", `"id"`),
		"Sheets, German":        strings.TrimSpace(with("0.25", `"0,25"`, "1234.5", `"1234,5"`, "\n", "\r\n")),
		"pandas with its index": "," + header + "0," + first + "1," + second,
		"psql, unaligned":       with(",", "|") + "(2 rows)\n",
		"psql, aligned":         with("since\n", "since\n----+----+----+----\n", ",", " | ") + "(2 rows)\n\n",
		"psql, copy as text":    with(",,", "\t\\N\t", ",", "\t"),
		"sqlcmd":                with("since\n", "since\n--,---,---,---\n", ",,", ",NULL,") + "\n(2 rows affected)\n",
		"PowerShell":            "#TYPE System.Object\n" + plain,
		"big-endian UTF-16":     inUTF16("\ufeff"+plain, binary.BigEndian),
		"carriage returns":      with("\n", "\r"),
		"sep line":              "sep=;\n" + with(",", ";"),
		"protected ids":         with("007", `="007"`),
		"spaces":                with(",", " ,  ", "\n", "\u00a0\n"),
		"spaces in the header":  with("id", "ID", "site_name", "Site Name", "price", "Price (€)"),
		"titles":                "ID,,,\nExported,2026-01-01,,\n\n" + plain,
		"comments":              "# id, site and price\n" + header + first + "\n# new, since February\n" + second,
		"joined files":          header + first + "\ufeff" + header + second,
		"JSON Lines":            lines,
		"JSON Lines, UTF-16":    inUTF16("\ufeff"+lines, binary.LittleEndian),
		"JSON array":            "[\n" + strings.ReplaceAll(lines, "\n", ",\n") + "\n]\n",
		"nested JSON":           strings.Replace(lines, `"site_name":"K\u00f6ln"`, `"site":{"name":"Köln"}`, 1),
	} {
		t.Run(name, func(t *testing.T) {
			table := mustParse(t, text)
			var got strings.Builder
			for row := range table.Len() {
				price, _ := table.Number(row, table.Column("price"))
				since, _ := table.TimeText(row, table.Column("since"))
				fmt.Fprintf(&got, "%s|%s|%v|%s ", table.Cell(row, table.Column("id")), table.Cell(row, table.Column("site_name")), price, since)
			}
			if got.String() != want {
				t.Errorf("got  %s\nwant %s", &got, want)
			}
		})
	}
}

// TestDoubtfulCells reads the second cell of the first row, as a time if its column is called since.
func TestDoubtfulCells(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		table := mustParse(t, text)
		x, err := table.Number(0, 1)
		got := fmt.Sprint(x)
		if table.Column("since") >= 0 {
			got, err = table.TimeText(0, 1)
		}
		if err == nil && got != want || err != nil && !strings.HasPrefix("error: "+err.Error(), want) {
			t.Errorf("%q: got %s and %v, want %s", text, got, err, want)
		}
	}
	f("id,x\na,1.234", "1.234")
	f("id;x\na;1,234", "1.234")
	f("id;x\na;1.234\nb;0,5", "1234")
	f("id;x\na;1.234\nb;0.5", "1.234")
	f("id;x;y\na;1.234;0,5", "1234")
	f("id,x,y\na,\"1,234\",0.5", "1234")
	f("id;x\na;1.234", "error: 1.234 could mean")
	f("id;x\na;1.2340", "1.234")
	f("id,x\na,\"1,234\"", "error: 1,234 could mean")
	f("id;x;version\na;1,234;1.2", "error: 1,234 could mean")
	f("id,x,rooms\na,1.234,\"1,2\"", "error: 1.234 could mean")
	f("id,x\na,#N/A", "NaN")
	f("id,x\na,", "NaN")
	f("id,x\na,($0.30)", "-0.3")
	f("id,x\na,-$5", "-5")
	f("id,x\na,$5\nb,€5", `error: "$5" is in a column with several currencies`)
	f("id,x\na,19%", "0.19")
	f("id,x\na,#REF!", `error: "#REF!" is not a number`)
	f("id,since\na,1/1/2026 6:00", "2026-01-01 6:00")
	f("id,since,until\na,2/1/2026,2/28/2026", "2026-02-01")
	f("id,since\na,2/1/2026\nb,3/1/2026", `error: "2/1/2026" could mean`)
	f("id,since,version\na,2/1/2026,1.2.26", `error: "2/1/2026" could mean`)
	f("id,since\na,26-01-31", `error: "26-01-31" could begin or end`)
	f("id,since\na,46023", "error: the date 46023 seems to be")
}

func TestBrokenTables(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := parseText(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: got %v, want %s", text, err, want)
		}
	}
	f("title\nid,x\na,\"1\n2\"\nb", "line 5: the header has 2 columns, but this row has only 1")
	f("id,x\na,1\nb;2\n", "line 3: the header has 2 columns, but this row has only 1. Separate")
	f("id,x\n\"a,1\"\n", "do not quote the row as a whole")
	f("{\n\"a\": 1,\n\"b\": x\n}", "line 3: the row is not valid JSON")
	f("id,x\na,0,25\n", "line 2: the header has 2 columns, but this row has 3")
	f("id,x\n#12,0,25\n", "line 2: the header has 2 columns")
	f("id,x\na,\"b\nc,d\n", "line 2: a quote in this row is not closed")
	f("id,x\na,b\nx,id\nc,d\n", "line 3: this line is a second header")
	f("id,x\n<<<<<<< HEAD\na,b\n", "line 2: ")
	f("{\"id\":1}\n{\"id\":", "line 2: the row is not valid JSON")
	f("[{\"id\":1},\n{\"id\":2}", "is never closed")
	f("// prices\n[{\"id\":1,\"x\":2}]", "line 1: the file is not valid JSON")
	f("/* prices,\n in euros */ {\n  \"a\": 1\n}", "line 1: the file is not valid JSON")
	f("\n# prices\r\n# in euros\r\n{\"id\":1}\r\n{\"id\":2}", "line 2: the file is not valid JSON")
	f("{\"id\":1}\n5", "line 2: the row is not a JSON object")
	f("{\"id\":\"K\xf6ln\"}", "line 1: the file is not valid UTF-8")
	f("[\n{\"id\":1,\n\"x\":\"K\xf6ln\"}]", "line 3: the file is not valid UTF-8")
	f("id,x\na,K\xf6ln", "line 2: the file is not valid UTF-8. Save the file as UTF-8, or set the encoding of the lookup")
	f("Z\xe4hler\nid,x\na,1", "line 1: the file is not valid UTF-8")
	f("id,x\n"+strings.Repeat("ö,1\n", 100_000)+"a,\"b\nK\xf6ln\"", "line 100003: the file is not valid UTF-8")
	f("id,x\ra,1\rb,\xf6\r", "line 3: the file is not valid UTF-8")
	f("id,x\na,1\x00\x00\n", "line 2: the file has a NUL byte")
	f(inUTF16("id,x\na,1\n", binary.LittleEndian), "line 1: the file has a NUL byte")
	f(inUTF16(`{"id":1}`, binary.BigEndian), "line 1: the file has a NUL byte")
	f(inUTF16("\ufeffid,x\na,1", binary.LittleEndian)+"2", "line 2: the file has bytes that are not valid")
	f(`{"id":1,"id":2}`, "line 1: the row has the member id twice")
	f("PK\x03\x04\x14", "save the sheet as CSV")
	f("\xd0\xcf\x11\xe0\xa1", "save the sheet as CSV")
	f("version https://git-lfs.github.com/spec/v1\n", "Git LFS")
	f("id"+strings.Repeat(",x", maxColumns), "line 1: the table has more than 1,000 columns")
	f("id\n"+strings.Repeat("a\n", maxRows+1), "line 2000002: the table has more than 2,000,000 rows")
}

// TestRandomTables has the standard library write tables in a random order and dialect.
func TestRandomTables(t *testing.T) {
	pieces := []string{"a", "ü", "007", "#", ",", ";", "|", `"`, "x\ny", "x y", "x\ty", "{", "NA"}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		columns := []string{"id", "b", "c"}[:1+random.IntN(3)]
		rows := make([][]string, 1+random.IntN(5))
		for i := range rows {
			rows[i] = make([]string, len(columns))
			rows[i][0] = "k"
			for range 5 {
				rows[i][random.IntN(len(columns))] += pieces[random.IntN(len(pieces))]
			}
		}
		want := lookup.Of("", columns, rows...).Digest()
		slices.Reverse(rows)

		var asCSV, asJSON bytes.Buffer
		w := csv.NewWriter(&asCSV)
		w.UseCRLF = random.IntN(2) == 0
		if len(columns) > 1 {
			w.Comma = rune(",;\t|"[random.IntN(4)])
		}
		_ = w.WriteAll(append([][]string{columns}, rows...))
		for _, row := range rows {
			object := map[string]string{}
			for i, name := range columns {
				object[name] = row[i]
			}
			_ = json.NewEncoder(&asJSON).Encode(object)
		}
		for _, text := range []string{asCSV.String(), asJSON.String()} {
			if mustParse(t, text).Digest() != want {
				t.Errorf("seed %d: %q was misread", seed, text)
			}
		}
	}
}

func TestDigestsDiffer(t *testing.T) {
	seen := map[lookup.Digest]string{}
	for _, text := range []string{
		"id,x\na,1\nb,2", "id,x\na,2\nb,1", "id,y\na,1\nb,2", "id,x\na1,\nb,2", "id,x\na,1", "id,x\na,1\nb,2\nb,2",
		"id,x,y,z\na,1.234,0.5,\"0,5\"", "id,x,y\na,1.234,\"0,5\"", "id;x;y\na;1.234;0,5",
	} {
		digest := mustParse(t, text).Digest()
		if other, ok := seen[digest]; ok {
			t.Errorf("%q has the digest of %q", text, other)
		}
		seen[digest] = text
	}
}

// TestStoredDigest fails if an upgrade would look like an edit of every table.
func TestStoredDigest(t *testing.T) {
	if got := mustParse(t, "id;x\na;1,234\nb;").Digest().String(); got != "7904ebc4f856368a9cbd8c881c9f0bb7" {
		t.Errorf("the digest is %s", got)
	}
}

// growing is a file to which another program appends a row just after it was read to its end.
type growing struct{ *os.File }

func (g growing) Read([]byte) (int, error) {
	_, _ = g.WriteString("a,b\n")
	return 0, io.EOF
}

func TestRefusedFiles(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "t.csv"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := readUnchanged(growing{f}, f.Name(), Options{}); err == nil || !strings.Contains(err.Error(), "changed while") {
		t.Errorf("a growing file: %v", err)
	}
	if err := f.Truncate(maxBytes + 1); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(f.Name(), Options{}); err == nil || !strings.Contains(err.Error(), "larger than 256 MiB") {
		t.Errorf("a large file: %v", err)
	}
}
