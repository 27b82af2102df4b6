package results

import (
	"errors"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/spec"
)

func TestRowsOfRecords(t *testing.T) {
	r := &Reader{decoder: newDecoder(nil)}
	for value, want := range map[string]string{
		`[{"x":1},{"x":2}]`:          `"x":1 "x":2`,
		"{\"x\":1}\n{\"x\":2}\n":     `"x":1 "x":2`,
		`{"id":1661382530015060001}`: `"id":1661382530015060001`,
		`21.5`:                       `"value":21.5`,
		``:                           `"$tombstone":true`,
	} {
		rows, err := r.DecodeRows(t.Context(), &kgo.Record{Value: []byte(value)})
		var out strings.Builder
		for i := range rows {
			err = errors.Join(err, NewFormatter("json", &out, nil, 0).Write(&rows[i]))
		}
		if got := strings.NewReplacer(`{"$topic":"",`, "", "}\n", " ").Replace(out.String()); err != nil || got != want+" " {
			t.Errorf("%q: got %s, %v; want %s", value, got, err, want)
		}
	}
}

func TestTablesOfSourceRecords(t *testing.T) {
	f := func(source spec.Source, value, want string) {
		t.Helper()
		r := &Reader{decoder: newDecoder(nil)}
		if err := r.ReadAs(source); err != nil {
			t.Fatal(err)
		}
		rows, err := r.DecodeRows(t.Context(), &kgo.Record{Value: []byte(value)})
		var out strings.Builder
		for i := range rows {
			err = errors.Join(err, NewFormatter("table", &out, nil, 0).Write(&rows[i]))
		}
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.HasSuffix(got, want) {
			t.Errorf("%q: got %s, %v; want %s", value, got, err, want)
		}
	}
	f(spec.Source{}, "cpu,host=a idle=80,n=4i 1798135200000000000", `cpu 80 4 {"host":"a"}`)
	f(spec.Source{}, "level=info bytes=3", "level=info bytes=3")
	f(spec.Source{Format: spec.FormatInflux}, "level=info bytes=3", "level=info 3 {}")
	f(spec.Source{Format: spec.FormatInflux}, "not a point", "not a point")
	press := spec.Source{Format: spec.FormatProtobuf, Schema: &spec.SchemaFile{Content: []byte(
		`syntax = "proto3"; message P { message L { string site = 1; } L loc = 1; int32 n = 2; repeated int32 all = 3; }`)}}
	f(press, "\n\x03\n\x01<\x10\x07\x1a\x02\x01\x02", `{"site":"<"} 7 [1,2]`)
	f(press, "", `null 0 []`)
}

func TestViewKeepsResultsInLineProtocol(t *testing.T) {
	var w view
	w.keep([]*kgo.Record{{
		Key: []byte(`["a"]`), Value: []byte("out,host=a window_size=60,count=2i,mean_x=15 30000000000\n"),
		Headers: []kgo.RecordHeader{{Key: "aggrun-groups", Value: []byte("host")}},
	}})
	got, err := newDecoder(nil).decode(t.Context(), w.kept[0])
	if err != nil || !got.IsResult() || got.Number("mean_x") != 15 || records.TotalSize(w.kept) != records.Overhead+79 {
		t.Errorf("got %+v in %d bytes, %v", got, records.TotalSize(w.kept), err)
	}
}

func TestDamagedRecordsAreUnreadable(t *testing.T) {
	f := func(source spec.Source, value, want string) {
		t.Helper()
		r := &Reader{decoder: newDecoder(nil)}
		if err := r.ReadAs(source); err != nil {
			t.Fatal(err)
		}
		rows, err := r.DecodeRows(t.Context(), &kgo.Record{Value: []byte(value)})
		if rows != nil || !errors.As(err, new(*UnreadableError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v; want %s", value, rows, err, want)
		}
	}
	for _, value := range []string{`{`, `{"x":1`, `[{"x":1},{"x"`, `[{"x":1},{"x"}]`} {
		f(spec.Source{}, value, "JSON")
	}
	f(spec.Source{}, "{\x00}\x00", "UTF-16")
	f(spec.Source{}, "\x00\x00", "schema id")
	press := spec.Source{Format: spec.FormatProtobuf, Schema: &spec.SchemaFile{Content: []byte(
		`syntax = "proto3"; message P { message L { string site = 1; } repeated L all = 1; }`)}}
	f(press, "\n\x03\n", "the record ends too early")
}

func TestDamagedInnerMessageIsNull(t *testing.T) {
	r := &Reader{decoder: newDecoder(nil)}
	err := r.ReadAs(spec.Source{Format: spec.FormatProtobuf, Schema: &spec.SchemaFile{Content: []byte(
		`syntax = "proto3"; message P { message L { string site = 1; } repeated L all = 1; }`)}})
	if err != nil {
		t.Fatal(err)
	}
	rows, err := r.DecodeRows(t.Context(), &kgo.Record{Value: []byte("\n\x03\n\x05<")})
	if err != nil || len(rows) != 1 || field(&rows[0], 0) != "[null]" {
		t.Errorf("got %v, %v", rows, err)
	}
}
