package influx

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
)

// rowFor returns a batch of one row that has slots for some columns. Its time is 7.
func rowFor(columns int) *stream.Batch {
	b := &stream.Batch{Times: []int64{7}}
	for range columns {
		b.Numbers, b.Texts = append(b.Numbers, []float64{-1}), append(b.Texts, [][]byte{[]byte("stale")})
	}
	return b
}

// readOne returns the value of a column in a body, or the error.
func readOne(f format.Schemaless, c stream.Column, body []byte) (string, error) {
	d, err := f.NewDecoder(format.Request{Columns: []stream.Column{c}})
	if err != nil {
		return "", err
	}
	b := rowFor(1)
	switch _, err := d.DecodeRun([][]byte{body}, 0, b); {
	case err != nil:
		return "", err
	case c.Form == stream.Time:
		return fmt.Sprint(b.Times[0]), nil
	case c.Form == stream.Text || stream.HasEvery(c.Path):
		return fmt.Sprintf("%q", b.Texts[0][0]), nil
	case c.Form.InTexts():
		return string(stream.GroupValue(b.Texts[0][0]).AppendJSON(nil)), nil
	}
	return fmt.Sprint(b.Numbers[0][0]), nil
}

func TestColumns(t *testing.T) {
	const usual = `my\ cpu,n=7,host=a\,b,both=tag f=1.5,i=-9007199254740993i,u=18446744073709551615u,on=T,s="x \"y\"",both=2,f=2.5 1798135200000`
	for _, c := range []struct {
		line   string
		column stream.Column
		want   string
	}{
		{usual, stream.Column{Path: "$measurement", Form: stream.Text}, `"my cpu"`},
		{usual, stream.Column{Path: "host", Form: stream.Key}, `"a,b"`},
		{usual, stream.Column{Path: "$record.tags.host", Form: stream.Key}, `"a,b"`},
		{usual, stream.Column{Path: "tags", Form: stream.Entries}, `{"both":"tag","host":"a,b","n":"7"}`},
		{"m f=1", stream.Column{Path: "tags", Form: stream.Entries}, `{}`},
		{usual, stream.Column{Path: "host", Form: stream.Entries}, `field host: "a,b" is not an object`},
		{usual, stream.Column{Path: "both"}, "2"},
		{usual, stream.Column{Path: "tags.both", Form: stream.Text}, `"tag"`},
		{usual, stream.Column{Path: "tags.f"}, "NaN"},
		{usual, stream.Column{Path: "f"}, "2.5"},
		{usual, stream.Column{Path: "f[*]"}, `""`},
		{usual, stream.Column{Path: "n"}, "7"},
		{usual, stream.Column{Path: "n", Optional: true}, "NaN"},
		{usual, stream.Column{Path: "on"}, "1"},
		{usual, stream.Column{Path: "on", Optional: true}, "NaN"},
		{usual, stream.Column{Path: "i", Form: stream.Rest}, "-1"},
		{usual, stream.Column{Path: "u"}, "1.8446744073709552e+19"},
		{usual, stream.Column{Path: "u", Form: stream.Key}, `"18446744073709551615"`},
		{usual, stream.Column{Path: "s", Form: stream.Text}, `"x \"y\""`},
		{usual, stream.Column{Path: "s"}, `field s: "x \"y\"" is not a number`},
		{usual, stream.Column{Path: "$time", Form: stream.Time, Unit: "ms"}, "1798135200000000000"},
		{usual, stream.Column{Path: "$time", Form: stream.Time, Unit: "ns"}, "field $time: the event time is 1970-01-01 in the unit ns; should the unit be ms?"},
		{usual, stream.Column{Path: "time", Form: stream.Time, Unit: "s"}, "the line has no tag or field time; to use the line's own timestamp, remove the time setting from the source"},
		{"m $time=1", stream.Column{Path: "$time", Form: stream.Time, Unit: "ns"}, "7"},
		{"# note\r\n\r\n  m f=1 0\r\n\n", stream.Column{Path: "$time", Form: stream.Time, Unit: "ns"}, "0"},
		{"m,a=\xff,b=é s=\"\xfe\",\xfd=t,f=1", stream.Column{Path: "b", Form: stream.Key}, `"é"`},
		{"m\\ n,a=\xff,b=é s=\"\xfe\",\xfd=t,f=1", stream.Column{Path: "b", Form: stream.Key}, `"é"`},
		{"m,a=\xff f=1", stream.Column{Path: "a", Form: stream.Key}, "field a: a string is not UTF-8"},
		{"m,a=\\ \xff f=1", stream.Column{Path: "a", Form: stream.Text}, "field a: a string is not UTF-8"},
		{"\xff f=1", stream.Column{Path: "$measurement", Form: stream.Key}, "field $measurement: a string is not UTF-8"},
		{"m,\xff=a f=1", stream.Column{Path: "tags", Form: stream.Entries}, "field tags: the name or string value of an entry is not valid UTF-8"},
		{"m f=NaN", stream.Column{Path: "f"}, "NaN"},
		{"m f=NaNo", stream.Column{Path: "f"}, "invalid line protocol at column 5: field value has unrecognized type"},
		{"m f=inf,g=?", stream.Column{Path: "f"}, "invalid line protocol at column 11: field value has unrecognized type"},
		{`m,a=inf f=inf`, stream.Column{Path: "a", Form: stream.Text}, `"inf"`},
		{`m s="a=inf,",f=inf`, stream.Column{Path: "s", Form: stream.Text}, `"a=inf,"`},
		{"m f=1 99999999999999999999", stream.Column{Path: "f"}, "invalid line protocol: the timestamp 99999999999999999999 is not a 64-bit integer"},
		{"m f=1 9223372036854775808", stream.Column{Path: "f"}, "invalid line protocol: the timestamp 9223372036854775808 is not a 64-bit integer"},
	} {
		got, err := readOne(Records{}, c.column, []byte(c.line))
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%+v of %s\ngot  %s\nwant %s", c.column, c.line, got, c.want)
		}
	}
}

// checkDecoder compares the columns of each line with those of the JSON that Show makes of it.
func checkDecoder(t *testing.T, record []byte) {
	lines, _ := appendLines(nil, record)
	for _, text := range lines[:min(len(lines), 3)] {
		shown := Records{}.Show(text)
		if len(shown) == 0 || !utf8.Valid(text) || strings.Contains(string(text), "tags") || strings.Contains(string(text), "$") { // such keys come twice there
			continue
		}
		for _, c := range []stream.Column{
			{Path: "a"}, {Path: "cpu", Optional: true}, {Path: "host", Form: stream.Text}, {Path: "x.y", Form: stream.Boolean}, {Path: "$time"},
			{Path: "tags.a", Form: stream.Key}, {Path: "tags", Form: stream.Entries}, {Path: "a", Form: stream.Presence}, {Path: "a", Form: stream.Seconds},
		} {
			got, gotErr := readOne(Records{}, c, text)
			want, wantErr := readOne(plainjson.Records{}, c, shown[0]) // JSON reads -0 as an integer
			if got != want && got+want != "-00" || (gotErr == nil) != (wantErr == nil) {
				t.Fatalf("%+v of %q is %s, %v; of %s it is %s, %v", c, text, got, gotErr, shown[0], want, wantErr)
			}
		}
	}
}

func TestShowHasTheSameValues(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 200 {
		checkDecoder(t, drawRecord(r))
	}
}

// Each record is compared with a twin that has a number in place of each value that is not finite.
func TestOnlyValuesThatAreNotFiniteAreMissing(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	const standIn = "=4242.5"
	for range 500 {
		twin := "m," + drawName(r) + "=nan "
		for range 1 + r.IntN(4) {
			twin += drawName(r) + pick(r, standIn, "="+drawValue(r)) + ","
		}
		twin = strings.TrimSuffix(twin, ",") + pick(r, "", " 5", "\r")
		text := strings.ReplaceAll(twin, standIn, "="+pick(r, "NaN", "nan", "-nan", "inf", "+Inf", "-inf", "Infinity", "-INFINITY", "1.#INF00", "-nan(ind)"))
		var got, want line
		if err := errors.Join(got.read([]byte(text)), want.read([]byte(twin))); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		for i, e := range want.entries {
			if e.number == 4242.5 {
				want.entries[i] = entry{key: e.key}
			}
		}
		if describe(&got) != describe(&want) {
			t.Fatalf("%q\ngot  %s\nwant %s", text, describe(&got), describe(&want))
		}
		checkDecoder(t, []byte(text))
	}
}

func TestNewFields(t *testing.T) {
	d := newDecoder(format.Request{
		Columns: []stream.Column{{Path: "old", Optional: true}},
		Open:    func(path string, _ bool) (bool, bool) { return path != "excluded", false },
	})
	_, err := d.DecodeRun([][]byte{[]byte(`m,tag=1 old=1,b=1i,a=1u,b=2,on=t,s="1",excluded=1,c=1`)}, 0, rowFor(1))
	if news, _ := errors.AsType[format.NewFields](err); !slices.Equal(news, []string{"b", "a", "c"}) {
		t.Errorf("got %v", err)
	}
	if _, err = d.DecodeRun([][]byte{[]byte("m \xff=1")}, 0, rowFor(1)); fmt.Sprint(err) != `the name of the field "\xff" is not UTF-8` {
		t.Errorf("got %v", err)
	}
}

func TestSeveralLines(t *testing.T) {
	d, body := newDecoder(format.Request{}), []byte("a f=1\n# no\nb s=\"x\ny\"\n\nc f=3")
	if n, err := d.Split(body); n != 3 || err != nil {
		t.Errorf("%d rows, %v", n, err)
	}
	if got := string(d.Only(body, []int{1, 2})); got != "b s=\"x\ny\"\nc f=3\n" {
		t.Errorf("two of them are %q", got)
	}
	if n, err := d.Split([]byte("# nothing\n")); n != 0 || err != nil {
		t.Errorf("a comment has %d rows, %v", n, err)
	}
	if _, err := d.Split([]byte(strings.Repeat("m f=1\n", maxLines+1))); err != errLines {
		t.Errorf("too many lines: %v", err)
	}
}

func benchmarkColumns(b *testing.B, lines [][]byte) {
	columns := []stream.Column{{Path: "$time", Form: stream.Time, Unit: "ns"}, {Path: "$measurement", Form: stream.Key}, {Path: "tags", Form: stream.Entries, Slot: 1}}
	for i := range 10 {
		columns = append(columns, stream.Column{Path: fmt.Sprint("value", i), Slot: i, Optional: true})
	}
	d, row := newDecoder(format.Request{Columns: columns}), rowFor(10)
	for i := 0; b.Loop(); i++ {
		row.Arena = row.Arena[:0]
		if _, err := d.DecodeRun(lines[i%len(lines):][:1], 0, row); err != nil {
			b.Fatal(err)
		}
	}
}
