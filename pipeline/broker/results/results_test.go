package results

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// write writes n results, as plain JSON, to a topic.
func write(t *testing.T, client *kgo.Client, topic, key string, from, n int) {
	t.Helper()
	var all []*kgo.Record
	for i := range n {
		all = append(all, &kgo.Record{
			Topic: topic, Key: []byte(key), Timestamp: time.Unix(int64(from+i), 0),
			Value: fmt.Appendf(nil, `{"time":%d,"window_size":1,"count":10,"mean_x":%d,"state":"=1+1"}`, from+i, from+i),
		})
	}
	if err := client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// A view has the last results of the series that are chosen, and then those that come.
func TestViews(t *testing.T) {
	c := testcluster.New(t)
	client := c.Client(t)
	a, b := c.CreateTopic(t, "a", 2), c.CreateTopic(t, "b", 1)
	write(t, client, a, "north", 0, 40)
	write(t, client, a, "south", 0, 40)
	write(t, client, b, "", 0, 3)
	views := &Views{Cluster: Cluster{Options: []kgo.Opt{kgo.SeedBrokers(c.Brokers...)}}}
	defer views.Close()
	var there []Series
	last := func() []Record {
		found, err := views.Last(t.Context(), []string{a, b}, func(all []Series) []Series {
			there = all
			return []Series{{a, "south"}}
		})
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	found := last()
	if want := []Series{{a, "north"}, {a, "south"}, {b, ""}}; !slices.Equal(there, want) {
		t.Errorf("there are %q, want %q", there, want)
	}
	if len(found) != 40 || found[39].Number("mean_x") != 39 || found[39].Key != "south" || !found[39].IsResult() {
		t.Fatalf("%d results, the last %+v", len(found), found[len(found)-1])
	}
	write(t, client, a, "south", 40, 2)
	testcluster.Eventually(t, func() bool { found = last(); return len(found) == 42 })
	if got := found[41].Middle(); !got.Equal(time.Unix(41, 0)) {
		t.Errorf("the newest is of %v", got)
	}
	if len(views.open) != 1 {
		t.Errorf("%d views are open for one look", len(views.open))
	}
	for i := range 2 * viewsAtMost {
		_, _ = views.Last(canceled(t), []string{fmt.Sprint("missing-", i)}, func([]Series) []Series { return nil }) // it does not exist
	}
	if len(views.open) != viewsAtMost {
		t.Errorf("%d views are open, want %d", len(views.open), viewsAtMost)
	}
}

func canceled(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

// A reader reports that it is at the end also where topics are empty, and takes no record twice.
func TestTail(t *testing.T) {
	c := testcluster.New(t)
	client := c.Client(t)
	a, empty := c.CreateTopic(t, "a", 3), c.CreateTopic(t, "empty", 2)
	for i := range 5 {
		write(t, client, a, fmt.Sprint("key", i), 100*i, 20)
	}
	cluster := Cluster{Options: []kgo.Opt{kgo.SeedBrokers(c.Brokers...)}}
	for from, want := range map[From]int{{Last: 1000}: 100, {Since: time.Unix(210, 0)}: 0, {Last: 0}: 0} {
		r, err := cluster.Tail(t.Context(), []string{a, empty}, from)
		if err != nil {
			t.Fatal(err)
		}
		n, late := 0, 0
		for !r.AtEnd() {
			records, err := r.Poll(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			n += len(records)
			for _, raw := range records {
				if raw.Timestamp.Before(from.Since) {
					late++
				}
			}
		}
		r.Close()
		if from.Since.IsZero() && n != want || !from.Since.IsZero() && n-late != 50 {
			t.Errorf("from %+v: %d records, %d of them older", from, n, late)
		}
	}
	if _, err := cluster.Tail(t.Context(), []string{"nowhere"}, From{Last: 1}); err == nil {
		t.Error("a topic that does not exist can be read")
	}
}

func TestOrder(t *testing.T) {
	var want []Series
	for _, key := range []string{"", "[-1]", "[9]", "[10]", "[300]", "a", "a2", "a02", "a2b", "a10", "b"} {
		want = append(want, Series{"sink-9", key}, Series{"sink-10", key})
	}
	slices.SortFunc(want, func(a, b Series) int { return strings.Compare(b.Key, a.Key) })
	slices.SortFunc(want, Series.Compare)
	var got []string
	for _, s := range want[:11] {
		got = append(got, s.Key)
	}
	if text := strings.Join(got, " "); text != " [-1] [9] [10] [300] a a02 a2 a2b a10 b" {
		t.Errorf("sorted as %q", text)
	}
}

// A dead letter shows why it is one, and where it came from.
func TestDeadLetter(t *testing.T) {
	header := func(key, value string) kgo.RecordHeader { return kgo.RecordHeader{Key: key, Value: []byte(value)} }
	r := &kgo.Record{Topic: "p-dead-letter", Value: []byte(`{"x":`), Headers: []kgo.RecordHeader{
		header("aggrun-topic", "a"), header("aggrun-partition", "3"), header("aggrun-offset", "99"), header("aggrun-error", "it ends too early"),
	}}
	got, err := newDecoder(nil).decode(t.Context(), r)
	if want := []any{"it ends too early", "a", 3.0, 99.0, `{"x":`, "a/3/99"}; err != nil || !slices.Equal(got.Values, want) {
		t.Errorf("%v: %q, want %q", err, got.Values, want)
	}
	heading, _, _ := strings.Cut(tableOf(t, Table{}, got), "\n")
	if want := "TOPIC TIMESTAMP REASON SOURCE PARTITION OFFSET"; strings.Join(strings.Fields(heading), " ") != want {
		t.Errorf("got the heading %s, want %s", heading, want)
	}
}

func TestMeasuresUnderOtherNames(t *testing.T) {
	r := Record{Key: `["cpu"]`, Names: []string{"time", "window_size", "count", "measurement", "x_mean", "x_min", "x_max"}, Units: make([]string, 7)}
	got := r.Measures(&spec.Pipeline{Operations: []string{"mean", "min", "max"}, Sink: spec.Sink{Fields: "{field}_{operation}"}})
	if len(got) != 1 || got[0].Name != "x" || got[0].Mid != "x_mean" || got[0].Low != "x_min" || got[0].High != "x_max" {
		t.Errorf("got %+v, want x with its band", got)
	}
	got = r.Measures(&spec.Pipeline{Operations: []string{"mean"}, Sink: spec.Sink{Fields: "{field}"}})
	if len(got) != 3 || got[1].Name != "x_min" || got[1].Mid != "x_min" || got[1].Operation != "mean" {
		t.Errorf("got %+v, want the means of three fields", got)
	}
}

func TestMeasuresOfPercentiles(t *testing.T) {
	r := Record{Names: []string{"time", "window_size", "count", "p5_x", "p50_x", "p99_x", "p999_y"}, Units: []string{"s", "s", "", "m", "m", "m", "K"}}
	got := r.Measures(&spec.Pipeline{Operations: []string{"p5", "p50", "p99", "p999"}})
	want := []Measure{
		{Name: "x", Unit: "m", Mid: "p50_x", Operation: "p50", Others: []string{"p5", "p50", "p99"}},
		{Name: "y", Unit: "K", Mid: "p999_y", Operation: "p999", Others: []string{"p999"}},
	}
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestMeasures(t *testing.T) {
	r := Record{Key: `["n"]`, Names: []string{"time", "window_size", "count", "side", "mean_x", "min_x", "max_x", "q1_y_z", "q3_y_z", "spread", "other"}}
	r.Units = []string{"s", "s", "", "", "m", "m", "m", "K", "K", "m", ""}
	got := r.Measures(&spec.Pipeline{Operations: []string{"mean", "min", "max", "q1", "q3"}, Aggregates: []spec.Named{{Name: "spread"}}})
	want := []Measure{
		{Name: "x", Unit: "m", Mid: "mean_x", Low: "min_x", High: "max_x", Operation: "mean", Others: []string{"mean", "min", "max"}},
		{Name: "y_z", Unit: "K", Mid: "q1_y_z", Low: "q1_y_z", High: "q3_y_z", Operation: "q1", Half: true, Others: []string{"q1", "q3"}},
		{Name: "spread", Unit: "m", Mid: "spread"},
	}
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// Every format can be read back, and texts stay texts in a spreadsheet and a terminal.
func TestFormats(t *testing.T) {
	r := Record{
		Topic: "out", Key: "-a", Timestamp: time.Unix(0, 0), Names: []string{"time", "window_size", "count", "mean_x", "who", "gone", "big", "more"},
		Units: make([]string, 8), Values: []any{1.5, 1.0, 10.0, -0.25, "=cmd|' /C calc'!A0\x1b[31m", nil, math.Inf(1), json.RawMessage(`{"a":[1]}`)},
	}
	written := map[string]string{}
	for _, name := range Formats {
		var b bytes.Buffer
		f := NewFormatter(name, &b, []string{"who"}, 0)
		for range 2 {
			if err := f.Write(&r); err != nil {
				t.Fatal(err)
			}
		}
		written[name] = b.String()
	}
	rows, err := csv.NewReader(strings.NewReader(written["csv"])).ReadAll()
	want := []string{"out", "'-a", "1970-01-01T00:00:01.5Z", "1", "10", "-0.25", "'=cmd|' /C calc'!A0\\u001b[31m", "", "+Inf", `{"a":[1]}`}
	if err != nil || len(rows) != 3 || !slices.Equal(rows[1], want) {
		t.Errorf("%v: %q\nwant %q", err, rows, want)
	}
	var back map[string]any
	if err := json.Unmarshal([]byte(strings.Split(written["json"], "\n")[0]), &back); err != nil || back["who"] != r.Values[4] || back["big"] != "+Inf" || back["$key"] != "-a" {
		t.Errorf("%v: %s", err, written["json"])
	}
	if text := written["table"]; strings.Count(text, "\n") != 3 || strings.Contains(text, "\x1b") || strings.Index(text, "WHO") > strings.Index(text, "MEAN_X") {
		t.Errorf("the table is\n%s", text)
	}
	for width := 80; width < 200; width += 7 {
		var b bytes.Buffer
		if err := NewFormatter("table", &b, nil, width).Write(&r); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(b.String()) {
			if n := utf8.RuneCountInString(line) - 1; n > width {
				t.Errorf("a line has %d characters for a terminal of %d: %s", n, width, line)
			}
		}
	}
	other := r
	other.Names = slices.Clone(r.Names)
	other.Names[3] = "mean_y"
	if err := NewCSV(&bytes.Buffer{}, r.Names).Write(&other); err == nil || !strings.Contains(err.Error(), "mean_y") {
		t.Errorf("a new column is lost in silence: %v", err)
	}
}

// endingAt returns the header with the end of the window, which only aggrun's own results have.
func endingAt(second int64) kgo.RecordHeader {
	return kgo.RecordHeader{Key: "aggrun-window-end", Value: fmt.Append(nil, second*1000)}
}

// Results of a backfill replace those of their windows, and take their places in the order of time.
func TestViewOfBackfill(t *testing.T) {
	var offset int64
	result := func(second int64, value string, headers ...kgo.RecordHeader) *kgo.Record {
		offset++
		return &kgo.Record{Offset: offset, Timestamp: time.Unix(second, 0), Value: []byte(value), Headers: append(headers, endingAt(second+1))}
	}
	mark := kgo.RecordHeader{Key: "aggrun-backfill", Value: []byte("1/1")}
	var w view
	w.keep([]*kgo.Record{result(1, "old", mark), result(5, "wrong"), result(7, "last")})
	w.keep([]*kgo.Record{result(2, "old", mark), result(5, "right", mark), result(6, "missing", mark)})
	var got []string
	for _, r := range w.kept {
		got = append(got, string(r.Value))
	}
	if want := []string{"old", "old", "right", "missing", "last"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	const values, headers = 22, 5*len("aggrun-window-end"+"2000") + 4*len("aggrun-backfill"+"1/1")
	if size, want := records.TotalSize(w.kept), int64(values+headers)+5*records.Overhead; size != want {
		t.Errorf("the view keeps %d bytes, want %d", size, want)
	}
}
