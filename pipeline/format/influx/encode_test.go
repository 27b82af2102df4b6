package influx

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

func text(s string) stream.GroupValue { return stream.AppendKeyText(nil, s) }

func object(pairs ...string) stream.GroupValue {
	var o stream.Object
	for i := 0; i < len(pairs); i += 2 {
		o.Add([]byte(pairs[i]), text(pairs[i+1]))
	}
	key, _ := o.AppendKey(nil)
	return key
}

func TestFields(t *testing.T) {
	nan := math.NaN()
	e := EncoderOf(format.Results{Topic: "cpu-aggregated", Empty: []float64{0, nan}, Output: stream.Output{
		Operations: []functions.Function{{Name: "count"}, {Name: "mean"}},
		Sources:    [][]stream.Field{{{Name: "a"}, {Name: "none"}, {Name: "b c"}, {Name: "later"}}},
		Aggregates: []stream.Aggregate{{Name: "big"}, {Name: "infinite"}, {Name: "note"}},
	}})
	got := e.Append(nil, &stream.Result{
		Start: 1e9, End: 1.5e9, Count: 3, Fields: [][]float64{{3, 2, 0, nan, 1, nan}},
		Aggregates: []float64{1e21, math.Inf(1), nan}, Strings: [][]byte{nil, nil, []byte("a \"b\",\nc\\")},
	})
	const want = "cpu-aggregated window_size=0.5,count=3i,count_a=3,mean_a=2,count_b_c=1,big=1e+21,note=\"a \\\"b\\\",\nc\\\\\" 1250000000\n"
	if string(got) != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestTags(t *testing.T) {
	plain := []stream.GroupField{{Name: "z"}, {Name: "a"}}
	objects := []stream.GroupField{{Name: "attributes", Entries: true}, {Name: "name"}, {Name: "resource", Entries: true}}
	for _, c := range []struct {
		groups []stream.GroupField
		values []stream.GroupValue
		want   string
	}{
		{plain, []stream.GroupValue{text("x y,k=v"), stream.AppendKeyInteger(nil, -3)}, `m,a=-3,z=x\ y\,k\=v`},
		{plain, []stream.GroupValue{text(""), nil}, `m,z=""`},
		{plain, []stream.GroupValue{text("a\r\nb\x00"), text(`C:\dir\`)}, `m,a=C:\dir\x5c,z=a\r\nb\x00`},
		{plain, []stream.GroupValue{text(`a\ b\,c`), text(`\\host\=`)}, `m,a=\\host\\=,z=a\x5c\ b\x5c\,c`},
		{objects, []stream.GroupValue{object(`k\=`, `v\=`), nil, object()}, `m,k\x5c\==v\\=`},
		{plain, []stream.GroupValue{stream.AppendKeyBoolean(nil, true), stream.AppendKeyNumber(nil, math.Inf(1))}, `m,a=+Inf,z=true`},
		{objects, []stream.GroupValue{object("z", "1", "a b", "2"), text("n"), object()}, `m,a\ b=2,name=n,z=1`},
		{objects, []stream.GroupValue{object(), nil, object()}, `m`},
		{objects, []stream.GroupValue{nil, nil, object()}, `m,attributes=null`},
		{objects, []stream.GroupValue{object("resource", "1"), nil, nil}, `m,resource=1,resource_resource=null`},
		{
			objects, []stream.GroupValue{object("name", "1", "host", "2", "time", "3", "", "4"), nil, object("host", "5")},
			`m,attributes_=4,attributes_name=1,attributes_time=3,host=2,resource_host=5`,
		},
	} {
		e := EncoderOf(format.Results{Topic: "topic", Sink: spec.Sink{Name: "m"}, Output: stream.Output{Group: c.groups}})
		if got, _, _ := strings.Cut(string(e.Append(nil, &stream.Result{Group: c.values})), " window_size="); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

// TestStringsStayOneValue reads results with strange strings back with InfluxData's decoder.
func TestStringsStayOneValue(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	draw := func() (s string) {
		for range r.IntN(5) {
			s += pick(r, " ", ",", "=", `"`, `\`, `\`, "\n", "\r", "n", "#", "é")
		}
		return s
	}
	e := EncoderOf(format.Results{Topic: "m", Output: stream.Output{
		Group: []stream.GroupField{{Name: "tags", Entries: true}}, Aggregates: []stream.Aggregate{{Name: "note"}},
	}})
	beforeDelimiters := strings.NewReplacer(`\ `, `\x5c `, `\,`, `\x5c,`)
	for range 2000 {
		key, value, note := draw(), draw(), draw()
		written := e.Append(nil, &stream.Result{End: 2, Group: []stream.GroupValue{object(key, value)}, Strings: [][]byte{append([]byte{}, note...)}})
		var l line
		if lines, failed := byLibrary(written); failed || len(lines) != 1 || l.read(written) != nil || l.tags != 1 || len(l.entries) != 4 || l.time != 1 {
			t.Fatalf("%q is read as %q", written, lines)
		}
		exact := value != "" && !strings.ContainsAny(value, "\r\n") && !strings.HasSuffix(value, `\`)
		if string(l.entries[3].text) != note || exact && string(l.entries[0].text) != beforeDelimiters.Replace(value) {
			t.Fatalf("%q is read as %s", written, describe(&l))
		}
	}
}

// Whatever a source calls its measurements and fields, InfluxData's decoder reads the same names in the results.
func TestOwnNames(t *testing.T) {
	for _, c := range []struct {
		value stream.GroupValue
		want  string
	}{
		{text("cpu"), "cpu"}, {text("system.cpu.time"), "system.cpu.time"}, {text("a b,c=d"), "a b,c=d"}, {text("温度 °C"), "温度 °C"},
		{text("#1"), `\x231`}, {text("a\nb\\"), `a\nb\x5c`}, {text(""), `""`}, {nil, "null"},
	} {
		e := EncoderOf(format.Results{Sink: spec.Sink{Name: "{measurement}"}, Empty: []float64{math.NaN()}, Output: stream.Output{
			Group:      []stream.GroupField{{Name: "measurement"}, {Name: "tags", Entries: true}},
			Operations: []functions.Function{{Name: "mean"}}, Sources: [][]stream.Field{{{Name: "% Idle, a=b"}, {Name: "1e+06"}}},
			Naming: stream.Naming{Template: "{field}", Verbatim: true},
		}})
		written := e.Append([]byte("before"), &stream.Result{Group: []stream.GroupValue{c.value, object("measurement", "m")}, Fields: [][]float64{{1, 2}}})
		var l line
		if err := l.read(written[len("before") : len(written)-1]); err != nil {
			t.Fatalf("%q: %v", written, err)
		}
		got := string(l.measurement)
		for _, e := range l.entries {
			got += "|" + string(e.key)
		}
		if want := c.want + "|measurement|window_size|count|% Idle, a=b|1e+06"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
