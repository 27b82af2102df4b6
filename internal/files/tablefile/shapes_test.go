package tablefile

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

// shown returns the columns of a table, and then each row after its line.
func shown(t *lookup.Table) string {
	text := strings.Join(t.Columns(), ",")
	for row := range t.Len() {
		var cells []string
		for column := range t.Columns() {
			cells = append(cells, t.Cell(row, column))
		}
		text += fmt.Sprintf(" %d:%s", t.Line(row), strings.Join(cells, ","))
	}
	return text
}

func TestObjects(t *testing.T) {
	f := func(path, text, want string, key ...string) {
		t.Helper()
		key = append(key, "id")
		table, err := parse(strings.NewReader(text), path, Options{Needed: key})
		got := fmt.Sprint("error: ", err)
		if err == nil {
			keyed, wrong := WithKey(table.Table, key)
			got = fmt.Sprint("error: ", wrong)
			if wrong == nil {
				got = shown(keyed)
			}
		}
		if got != want && (!strings.HasPrefix(want, "error: ") || !strings.HasPrefix(got, want)) {
			t.Errorf("%.80q:\ngot  %s\nwant %s", text, got, want)
		}
	}
	f("t.json", `{"a": {"city": "Paris"}}`, "city,id 1:Paris,a")
	f("t.json", "\n{\"a\": \"Paris\",\n\n \"007\": 1.50, \"c\": null}", "value,id 2:Paris,a 4:1.50,007 4:,c")
	f("t.json", `{"id": {"name": "Indonesian"}, "de": {"name": "German"}}`, "name,id 1:Indonesian,id 1:German,de")
	f("t.json", `{"id": "a", "tags": [{"x": 1}]}`, `id,tags 1:a,[{"x": 1}]`)
	f("t.json", "{\"a\": NaN,\n\"b\": \"NaN\", \"c\": -Infinity}", "value,id 1:,a 2:NaN,b 2:-Infinity,c")
	f("t.json", "[{\"id\": \"\\\" NaN\", \"x\": NaN},\n{\"id\": 2, \"x\": Infinity}]", `id,x 1:" NaN, 2:2,Infinity`)
	f("t.json", `{"a": +inf, "b": -1.#INF00, "c": ∞, "d": -nan(ind)}`, "value,id 1:Infinity,a 1:-Infinity,b 1:Infinity,c 1:,d")
	f("t.jsonl", "{\"id\": 1, \"x\": NaN}\n{\"id\": 2, \"x\": 5}", "id,x 1:1, 2:2,5")
	f("t.json", "{\"a\": NaN,\n\"b\": NaNa}", "error: line 2: the row is not valid JSON")
	f("t.yaml", "# prices\n{\"a\": 1}", "value,id 2:1,a")
	f("t.json", "# prices\n{\"by\": \"erp\"}\nid,x\na,1", "id,x 4:a,1")
	f("t.json", `{"0": {"ID": "a"}, "1": {"ID": "b"}}`, "ID 1:a 1:b")
	f("t.json", `{"a": {"id": "a", "x": 1}, "b": {"x": 2}}`, "id,x 1:a,1 1:b,2")
	f("t.json", `{"a": {"id": "c"}, "b": {"x": 2}}`, `error: line 1: the entry "a" has the id "c"`)
	f("t.json", `{"base": "EUR", "rates": {"USD": 1.1, "PLN": 4}}`, "value,id 1:1.1,USD 1:4,PLN")
	f("t.json", `{"a": [{"n": 1}, {"n": 2}], "b": [], "c": [{"n": 3}]}`, "n,id 1:1,a 1:2,a 1:3,c")
	f("t.json", `{"a": {"plan": "x"}, "b": {"plan": "y"}}`, "plan,id 1:x,a 1:y,b", "plan")
	f("t.json", "{\"data\": [{\"id\": 1},\n5]}", "error: line 2: the row is not a JSON object")
	f("t.json", "{\"a\": 1,\n\"b\": \"K\xf6ln\"}", "error: line 2: the file is not valid UTF-8")
	f("t.json", "{\n\"id\": 1\n}\n{\n\"id\": 2\n}\n", "id 1:1 4:2")

	f("t.yaml", "# Cities\nNO: Oslo\n007: 1.10\nc:\n", "value,id 2:Oslo,NO 3:1.10,007 4:,c")
	f("t.yml", "# Cities\n- id: a\n  at: {x: 1}\n- id: b\n", "id,at.x 2:a,1 4:b,")
	f("t.yaml", "version: 1\nrows:\n  - id: a\n  - id: b\n", "id 3:a 4:b")
	f("t.yaml", "id: a\n---\nid: b\n---\n", "id 1:a 3:b")
	f("t.yaml", "a: &a {x: 1, y: 2}\nb: {<<: *a, y: 3}\nc: *a\n", "x,y,id 1:1,2,a 2:1,3,b 3:1,2,c")
	f("t.yaml", "id,x\na,1\n", "id,x 2:a,1")
	f("t.yaml", "a: &a [*a]\n", "error: line 1: the value is nested too deeply")
	f("t.yaml", "a: &a {<<: *a}\n", "error: line 1: the value is nested too deeply")
	f("t.yaml", "a: [1\n", "error: the file is not valid YAML")
	f("t.yaml", "- a\n", "error: line 1: the row is not a JSON object")
}

func TestTheColumnsThatAreReadShowTheRows(t *testing.T) {
	f := func(read, text, want string) {
		t.Helper()
		table, err := parse(strings.NewReader(text), "t.json", Options{Needed: []string{"id"}, Read: []string{read}})
		if err != nil {
			t.Fatal(err)
		}
		if keyed, _ := WithKey(table.Table, []string{"id"}); shown(keyed) != want {
			t.Errorf("%s of %s:\ngot  %s\nwant %s", read, text, shown(keyed), want)
		}
	}
	f("p", `{"models": {"a": {"p": 30}, "b": {"p": 10}}, "default": {"p": 1}}`, "p,id 1:30,a 1:10,b")
	f("p", `{"meta": {"version": 2}, "models": {"a": {"p": 1}}}`, "p,id 1:1,a")
	f("p", `{"models": {"a": {"p": 3}}, "sources": [{"url": "x"}]}`, "p,id 1:3,a")
	f("value", `{"rates": {"a": 1}}`, "value,id 1:1,a")
	f("value", `{"base": "EUR", "rates": {"a": 1}}`, "value,id 1:1,a")
	f("value", `{"a": {"value": 1, "unit": "x", "n": 2}}`, "value,unit,n,id 1:1,x,2,a")
	f("value", `{"DE": "Germany", "ID": "Indonesia"}`, "value,id 1:Germany,DE 1:Indonesia,ID")
	f("p", `{"a": {"p": 1}, "updated": "2026"}`, "p,value,id 1:1,,a 1:,2026,updated")
	f("p", `{"a": {"p": 1}, "b": {"old": {"p": 2}}}`, "p,old.p,id 1:1,,a 1:,2,b")
	f("p", `{"id": "a", "p": 1, "old": {"x": {"p": 2}}}`, "id,p,old.x.p 1:a,1,2")
}

func TestDamagedShortRowsAreRefused(t *testing.T) {
	for _, rows := range []string{"a;1,5\n", "a,1,x\nb;2\n", "a,1,x\n<html>502 Bad Gateway\n"} {
		if _, err := parseText("id,p,c\n" + rows); err == nil {
			t.Errorf("%q is accepted", rows)
		}
	}
}

func TestAnObjectMayHaveMoreEntriesThanARowHasColumns(t *testing.T) {
	text := `{"id": 0`
	for i := range maxColumns {
		text += fmt.Sprintf(`, "k%d": 1`, i)
	}
	if got := mustParse(t, text+"}").Len(); got != maxColumns+1 {
		t.Errorf("%d rows", got)
	}
}

func TestEncodings(t *testing.T) {
	f := func(encoding, text, want, wantDoubt string) {
		t.Helper()
		table, err := parse(strings.NewReader(text), "t.csv", Options{Needed: []string{"id"}, Encoding: encoding})
		if err != nil {
			t.Fatal(err)
		}
		doubt := table.EncodingDoubt()
		if got := table.Cell(0, 0); got != want || (doubt == nil) != (wantDoubt == "") || !strings.Contains(fmt.Sprint(doubt), wantDoubt) {
			t.Errorf("%.40q in %s: got %s and %v", text, encoding, got, doubt)
		}
	}
	const polish = "id\n\xa3\xf3d\x9f\n"
	f("windows-1250", polish, "Łódź", "")
	f("CP1250", `{"id": "`+"\xa3\xf3d\x9f"+`"}`, "Łódź", "")
	f("latin1", polish, "£ódŸ", "")
	f("", "id\nŁódź\n", "Łódź", "")
	f("utf-8", "id\nŁódź\n", "Łódź", "")
	f("windows-1250", "id\nLodz\n", "Lodz", "")
	f("windows-1250", "\ufeffid\nŁódź\n", "Łódź", "")
	f("windows-1252", "id\nKöln\n"+strings.Repeat("öö\n", 5000), "KÃ¶ln", "seems to be in UTF-8")
	f("windows-1252", "id\nKöln\nZ\xfcrich\n", "KÃ¶ln", "{2  The file seems to have a line in UTF-8")
	f("windows-1252", "id\nZ\xfcrich\n"+strings.Repeat("\xfc\n", 5000)+"Köln", "Zürich", "{5003  The file seems to have a line in UTF-8")
	f("windows-1252", "id\rKöln\rZ\xfcrich\r", "KÃ¶ln", "seems to have a line in UTF-8")
	f("windows-1252", "id\nPlzeň\nZ\xfcrich\n", "PlzeÅˆ", "seems to have a line in UTF-8")
	f("windows-1250", "id\nSP\xd3\xa3KA\n\xa3\xf3d\x9f\n", "SPÓŁKA", "") // The second line is valid UTF-8 by chance.
	f("windows-1250", "id\nP\xd3\xa3 \xa3\xf3d\x9f\n", "PÓŁ Łódź", "")   // Only a part of the line is valid UTF-8.
	f("gbk", "id\n\xc4\xbe\n\xb1\xb1\n", "木", "")                        // So is the whole second line, as often in this encoding.
	f("gbk", "id\nKöln\n", "K枚ln", "seems to be in UTF-8")
	f("utf-16le", inUTF16("id\nŁódź\n", binary.LittleEndian), "Łódź", "")
	f("shift_jis", "id|x\n\x83\x7c|1\n", "ポ", "") // The second byte of the character is a separator in ASCII.

	for _, encoding := range []string{"", "utf-8", "shift_jis"} {
		_, err := parse(strings.NewReader(polish), "t.csv", Options{Needed: []string{"id"}, Encoding: encoding})
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "line 2: ") || !strings.Contains(text, "set the encoding") {
			t.Errorf("Windows-1250 read as %q gives %v", encoding, err)
		}
	}
	for _, marked := range []string{"\ufeff" + polish, "\xff\xfea\x00\n\x00a", "\xfe\xff\x00a\x00\na"} {
		_, err := parse(strings.NewReader(marked), "t.csv", Options{})
		if !strings.HasSuffix(fmt.Sprint(err), "Save the file as UTF-8") {
			t.Errorf("%q, whose mark overrides any encoding, gives %v", marked, err)
		}
	}
}

// Release 0.9.0 read this file as Windows-1252 without being told. Naming the encoding must not look like an edit.
func TestDigestOfATableInWindows1252(t *testing.T) {
	const text = "id;Geb\xfchr;note\r\nK\xf6ln\xa0;1\xa0234,50 \x80;\"\x84a\x93\"\r\nZ\xfcrich;0,25 \x80;\r\n"
	table, err := parse(strings.NewReader(text), "t.csv", Options{Needed: []string{"id"}, Encoding: "windows-1252"})
	if err != nil {
		t.Fatal(err)
	}
	if got := table.Digest().String(); got != "43207185c52adcdf84c049fec02d008d" {
		t.Errorf("the digest is %s", got)
	}
}

func TestAmounts(t *testing.T) {
	f := func(want string, cells ...string) {
		t.Helper()
		asCSV, asJSON := "id\tx", ""
		for _, cell := range cells {
			asCSV += "\na\t" + cell
			asJSON += `{"id": "a", "x": "` + cell + "\"}\n"
		}
		for _, text := range []string{asCSV, asJSON} {
			x, err := mustParse(t, text).Number(0, 1)
			if err == nil && fmt.Sprint(x) != want || err != nil && !strings.Contains(err.Error(), strings.TrimPrefix(want, "error: ")) {
				t.Errorf("%q: got %v and %v, want %s", text, x, err, want)
			}
		}
	}
	for _, cell := range []string{"1,50 zł", "1,5zł", "R$ 1,50", "R$1,50", "1.50 USD", "kr. 1,50", "1,50 ₽", "150%", "+150 %"} {
		f("1.5", cell)
	}
	for _, cell := range []string{"-R$ 1,50", "R$ -1,50", "−1,50 zł"} {
		f("-1.5", cell)
	}
	f("-0.3", "($0.30)")
	f("1200.5", "CHF 1'200.50")
	f("1200", "1.200,- Kč")
	f("1200", "CHF 1'200.–")
	f("1200", "1200円")
	f("0.007", "0,7%")
	f("1990", "1.990 zł", "0,50 zł")
	f("1.99", "USD 1.990", "USD 0.5")
	f("error: could mean", "R$ 1.990")
	f("error: could mean", "1,990 zł", "0.5 zł", "0,5 zł")
	f("error: several currencies", "5 zł", "$5")
	f("error: no percent sign", "19%", "0.07")
	for _, cell := range []string{
		"A 12", "12 B", "3 kg", "1st", "E 10", "EUR1", "USD-2", "USD 007", "PHP 8", "RON 95", "%20", "5¢", "5 k€", "1,5 Mio €",
		"5-10%", "<5%", "1e3 zł", "5 zł/kg", "R$ 5 zł", "--5%", "5‰",
	} {
		f("error: is not a number", cell)
	}
}

// The digests are those of 0.5.0, to which cells with these units were text. Such cells must not change how other cells
// are read either, or an upgrade would look like an edit.
func TestDigestsOfTablesWithUnits(t *testing.T) {
	for text, want := range map[string]string{
		"id,x,y\na,1.234,\"0,5 zł\"\n": "f7a5da2c450a35bcc435a84fcd18b0ac",
		"id;x;y\na;1,234 zł;1.5%\n":    "cc828d589600c67253ecea3d300c0cd0",
		"id,x\nKo\u0308ln,$1.990\nKö,": "22478eae3da9af377b0819c531cd6fb0",
		`{"id": "a", "x": "19%"}`:      "247ef0ef27cc167a3c4ad2559e821027",
	} {
		if got := mustParse(t, text).Digest().String(); got != want {
			t.Errorf("%q has the digest %s", text, got)
		}
	}
	if x, err := mustParse(t, "id,x,y\na,1.234,\"0,5 zł\"\n").Number(0, 1); x != 1.234 {
		t.Errorf("got %v and %v", x, err)
	}
}
