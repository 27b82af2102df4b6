package world

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// This file reads topics as a consumer with read_committed does.

// Lines returns the results of a sink, sorted. Each line is a key and its value.
func (w *World) Lines(sink string) string {
	w.T.Helper()
	client, err := sr.NewClient(sr.URLs(w.Sink))
	if err != nil {
		w.T.Fatal(err)
	}
	var all []string
	for _, rec := range w.InOrder(sink) {
		text, err := client.SchemaByID(w.T.Context(), int(binary.BigEndian.Uint32(rec.Value[1:])))
		if err != nil {
			w.T.Fatal(err)
		}
		var v map[string]any
		if _, err := avro.MustParse(text.Schema).Decode(rec.Value[5:], &v); err != nil {
			w.T.Fatal(err)
		}
		delete(v, "window_size")
		v["time"] = v["time"].(float64) - 1_700_000_000
		var b bytes.Buffer
		e := json.NewEncoder(&b)
		e.SetEscapeHTML(false)
		if err := e.Encode(v); err != nil {
			w.T.Fatal(err)
		}
		all = append(all, string(rec.Key)+" "+strings.TrimSpace(b.String()))
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}

// WantLines compares the Lines of a sink with a text.
func (w *World) WantLines(sink, want string) {
	w.T.Helper()
	if got := w.Lines(sink); got != strings.TrimSpace(want) {
		w.T.Errorf("%s has\n%s\nwant\n%s", sink, got, strings.TrimSpace(want))
	}
}

// End returns where a partition ends.
func (w *World) End(id stream.Partition) int64 {
	w.T.Helper()
	reader, closeReader := w.reader()
	defer closeReader()
	ends, err := reader.Logs(w.T.Context(), cluster.NewClock()).Ends([]stream.Partition{id})
	if err != nil {
		w.T.Fatal(err)
	}
	return ends[id].Stable
}

// WantTopics compares the sorted names of all topics with a text such as "[a b]".
func (w *World) WantTopics(want string) {
	w.T.Helper()
	list, err := kadm.NewClient(w.Client).ListTopics(w.T.Context())
	if got := fmt.Sprint(list.Names()); err != nil || got != want {
		w.T.Errorf("got the topics %s, %v; want %s", got, err, want)
	}
}

// Texts returns the results of a sink as they are written, sorted. Each follows its
// key.
func (w *World) Texts(sink string) []string {
	w.T.Helper()
	var all []string
	for _, rec := range w.InOrder(sink) {
		all = append(all, string(rec.Key)+" "+string(rec.Value))
	}
	slices.Sort(all)
	return all
}

// Count returns the number of a sink's results. It reads the sink only if something was
// written to it since the last time.
func (w *World) Count(sink string) int {
	end := int64(0)
	for _, p := range w.Fake.PartitionInfos(sink) {
		end += p.LastStableOffset
	}
	if w.counts[sink].end != end {
		w.counts[sink] = counted{end, len(w.Results(sink))}
	}
	return w.counts[sink].n
}

// WantTexts compares the Texts of a sink with a list.
func (w *World) WantTexts(sink string, want ...string) {
	w.T.Helper()
	if got := w.Texts(sink); !slices.Equal(got, want) {
		w.T.Errorf("%s has\n%s\nwant\n%s", sink, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// WarningsIn counts the results of some sinks by the codes in their headers.
func (w *World) WarningsIn(sinks ...string) status.WarnedResults {
	counts := status.WarnedResults{}
	for _, sink := range sinks {
		for _, r := range w.InOrder(sink) {
			for _, code := range records.WarningsOf(r) {
				counts[code]++
			}
		}
	}
	return counts
}

// Read writes readings of the meter, which grows by 10 an hour.
func (w *World) Read(hours ...int) {
	for _, i := range hours {
		w.PutTexts("meters", 0, Epoch.Add(time.Duration(i)*time.Hour), fmt.Sprintf(`{"a":%d}`, 10*i))
	}
}

// WantVersions compares the status, the group and the value of each record of a topic.
func (w *World) WantVersions(topic string, want ...string) {
	w.T.Helper()
	var got []string
	for _, r := range w.InOrder(topic) {
		var v struct {
			Status string `json:"window_status"`
			ID     string
			KWh    float64
		}
		if err := json.Unmarshal(r.Value, &v); err != nil {
			w.T.Fatal(err)
		}
		if v.Status == "partial" && r.Timestamp.After(time.Now()) {
			w.T.Errorf("the partial result %s has the timestamp %v, which is ahead of the clock", r.Value, r.Timestamp)
		}
		got = append(got, strings.TrimSpace(fmt.Sprint(v.Status, " ", v.ID, " ", v.KWh)))
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// counted is the number of a sink's results when it had an end.
type counted struct {
	end int64
	n   int
}

// reader returns a new client of the cluster, which has no metadata from before the call.
func (w *World) reader() (_ *cluster.Client, closeReader func()) {
	w.T.Helper()
	const metadataMinAge = 20 * time.Millisecond
	options := slices.Concat([]kgo.Opt{kgo.SeedBrokers(w.Fake.ListenAddrs()...)}, NetworkOf(w.T).ClientOptions(), w.Root)
	client, err := kgo.NewClient(append(options, kgo.MetadataMinAge(metadataMinAge), cluster.OffsetsByName())...)
	if err != nil {
		w.T.Fatal(err)
	}
	return cluster.New(client, cluster.Config{Options: slices.Clip(options), Retry: metadataMinAge, Limit: 10 * time.Second}), client.Close
}

// InOrder returns the committed records of a topic, or none if the topic has not been created yet.
func (w *World) InOrder(topic string) []*kgo.Record {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patient)
	defer cancel()
	reader, closeReader := w.reader()
	defer closeReader()
	list, err := reader.List(ctx, 0)
	if err != nil {
		w.T.Fatal(err)
	}
	if !list.Has(topic) {
		return nil
	}
	bounds, err := reader.Bounds(ctx, []string{topic})
	if err != nil {
		w.T.Fatal(err)
	}
	var all []*kgo.Record
	whole := cluster.LastOf(bounds, func(string) int64 { return math.MaxInt32 })
	failed, err := reader.Read(ctx, 10*time.Second, whole, func(r *kgo.Record) { all = append(all, records.Clone(r)) })
	if err := cmp.Or(err, failed[topic]); err != nil {
		w.T.Fatal(err)
	}
	return all
}

// SinkRegistry returns a new client of the registry for results.
func (w *World) SinkRegistry() *registry.Client {
	w.T.Helper()
	client, err := registry.New(connect.Open(spec.SinkRegistry, w.Sink), slog.New(slog.DiscardHandler))
	if err != nil {
		w.T.Fatal(err)
	}
	return client
}
