package supervisor_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A worker uses the bytes of records again once it has applied them (member/poolbytes.go). This file has what outlives a
// record in one place, and reads it with each codec.

const keepingSpec = `
pipelines:
  keeping:
    source: {topics: events, format: json, unique: id, derive: {verb: 'word(line, 0)'}}
    group_by: [$key, $header.site, user]
    window: %s
    idle: off
    min_sample_size: 1
    aggregates:
      a: first(line)
      b: last(verb)
      c: max_by(line, x)
      d: collect_list(verb, 5)
      e: collect_set(id, 5)
      f: count_distinct(verb)
      g: first(verb)
    dead_letter_topic: dead
    sink: {topic: out, format: json}
`

// compressedBatches counts the batches that a producer has really compressed, since kgo sends the others as they are.
type compressedBatches chan bool

func (c compressedBatches) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	c <- m.CompressionType != 0
}

// overwriter fills the records of the topic events with garbage as soon as the worker is done with them, which is when it
// polls again. A test reads too little for a buffer to be used again, so it would not otherwise notice a reference that
// was kept. The hook turns the worker's own buffers off, which leaves the bytes to the overwriter.
type overwriter struct {
	engine.Client
	appliedBefore int64 // an offset
	overwritten   int   // how many records

	mu      sync.Mutex
	fetched []kgo.Record // those that are not overwritten yet
}

func (o *overwriter) install(cfg *kafka.Config) {
	cfg.Options = append(cfg.Options, kgo.WithHooks(o))
	cfg.Between = func(client engine.Client) engine.Client {
		o.Client = client
		return o
	}
}

func (o *overwriter) OnFetchRecordUnbuffered(r *kgo.Record, _ bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if r.Topic == "events" {
		o.fetched = append(o.fetched, kgo.Record{Offset: r.Offset, Key: r.Key, Value: r.Value, Headers: slices.Clone(r.Headers)})
	}
}

func (o *overwriter) Poll(req engine.Request) (engine.Fetch, error) {
	o.overwriteApplied()
	fetch, err := o.Client.Poll(req)
	for _, b := range fetch.Batches {
		o.appliedBefore = b.Next
	}
	return fetch, err
}

func (o *overwriter) overwriteApplied() {
	o.mu.Lock()
	defer o.mu.Unlock()
	overwrite := func(b []byte) { copy(b, bytes.Repeat([]byte("#"), len(b))) }
	for len(o.fetched) > 0 && o.fetched[0].Offset < o.appliedBefore {
		r := o.fetched[0]
		overwrite(r.Key)
		overwrite(r.Value)
		for _, h := range r.Headers {
			overwrite(h.Value) // kgo copies the keys of headers.
		}
		o.fetched = o.fetched[1:]
		o.overwritten++
	}
}

func TestNothingKeepsFetchedBytes(t *testing.T) {
	world.RunBeside(t)
	for name, withSpans := range map[string]bool{"fixed windows": false, "spans": true} {
		t.Run(name, func(t *testing.T) {
			var o overwriter
			checkKeptBytes(t, kgo.Lz4Compression(), withSpans, o.install)
			if o.overwritten < 4 {
				t.Errorf("only %d records were overwritten", o.overwritten)
			}
		})
	}
}

func TestEachCodecIsRead(t *testing.T) {
	world.RunBeside(t) // zstd cannot run in virtual time, because kgo closes its channels in a finalizer.
	codecs := map[string]kgo.CompressionCodec{
		"gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	for name, codec := range codecs {
		t.Run(name, func(t *testing.T) { checkKeptBytes(t, codec, false, nil) })
		t.Run(name+" with spans", func(t *testing.T) { checkKeptBytes(t, codec, true, nil) })
	}
}

func checkKeptBytes(t *testing.T, codec kgo.CompressionCodec, withSpans bool, change func(*kafka.Config)) {
	w := world.New(t, 1, map[string]int32{"events": 1, "reports": 1, "out": 1, "dead": 1})
	written := make(compressedBatches, 1)
	producer, err := kgo.NewClient(append(w.Client.Opts(), kgo.WithCompressor(nil), kgo.ProducerBatchCompression(codec), kgo.WithHooks(written))...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	start := time.Now().Add(-time.Hour).Truncate(time.Minute)
	headers := []kgo.RecordHeader{{Key: "site", Value: []byte("north")}, {Key: "padding", Value: make([]byte, 500)}}
	put := func(topic string, at time.Time, value string) {
		r := &kgo.Record{Topic: topic, Timestamp: at, Key: []byte("shop"), Value: []byte(value), Headers: headers}
		if err := producer.ProduceSync(context.Background(), r).FirstErr(); err != nil || !<-written {
			t.Fatalf("no compressed batch was written: %v", err)
		}
	}
	event := func(id, line string, x int) string {
		return fmt.Sprintf(`{"id":%q,"user":"ann","line":%q,"x":%d}`, id, line, x)
	}

	window := "{size: 100ms, grace: 10ms}"
	wantKey := `["shop","north","ann"]`
	if withSpans {
		window = "{from: reports, start: from, end: to, keep: run, grace: 10ms}"
		wantKey = `["night","shop","north","ann"]`
		put("reports", start, fmt.Sprintf(`{"run":"night","from":%d,"to":%[1]d.1}`, start.Unix()))
	}
	future := event("l", "GET /future", 9)
	put("events", start, event("i", "GET /a", 1))
	put("events", start.Add(time.Millisecond), event("j", "PUT /b", 3))
	put("events", start.Add(time.Millisecond), "{bad")
	put("events", start.AddDate(1, 0, 0), future)
	process := program.Launch(w, change, testkit.Parsed(t, fmt.Sprintf(keepingSpec, window)))
	defer func() {
		if err := process.Stop(); err != nil {
			t.Error(err)
		}
	}()
	w.Await("the dead letters", func() bool { return len(w.Texts("dead")) == 2 })

	// These come with a later fetch, after the first records have been applied. The duplicate has another line,
	// so that it cannot restore the first one in memory that is used again.
	put("events", start, event("i", "HEAD /again", 1))
	put("events", start.Add(2*time.Millisecond), event("k", "GET /c", 2))
	put("events", start.Add(time.Second), event("m", "GET /later", 9))
	w.Await("a result", func() bool { return len(w.Texts("out")) > 0 })

	const want = `"a":"GET /a","b":"GET","c":"PUT /b","d":["GET","PUT","GET"],"e":["i","j","k"],"f":2,"g":"GET"`
	if got := w.Texts("out")[0]; !strings.HasPrefix(got, wantKey) || !strings.Contains(got, want) {
		t.Errorf("the result is %s\nwant %s with %s", got, wantKey, want)
	}
	wantLetters := []string{"shop " + future, "shop {bad"}
	if got := w.Texts("dead"); !slices.Equal(got, wantLetters) {
		t.Errorf("the dead letters are %q, want %q", got, wantLetters)
	}
}

// keepingHook keeps the values of the records that are fetched from the topic events.
type keepingHook struct {
	mu     sync.Mutex
	values [][]byte
}

func (h *keepingHook) OnFetchRecordUnbuffered(r *kgo.Record, _ bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.Topic == "events" {
		h.values = append(h.values, r.Value)
	}
}

const paddedRecords = 100

var paddedValue = `{"x":1,"padding":"` + strings.Repeat("a", 500) + `"}`

// readPadded lets a worker with an option read records that are compressed one by one.
func readPadded(t *testing.T, option kgo.Opt) {
	w := world.New(t, 1, map[string]int32{"events": 1})
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: events, format: json}, window: 1s, aggregates: {s: sum(x)}}}")
	_, stop := program.Start(w, plan, option)
	for range paddedRecords {
		w.PutTexts("events", 0, time.Now(), paddedValue)
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(5 * time.Second)
	stop()
}

// A program that embeds aggrun can see the fetched records through a hook in its options, and may keep their bytes.
func TestHooksMayKeepFetchedBytes(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		var hook keepingHook
		readPadded(t, kgo.WithHooks(&hook))
		isChanged := func(kept []byte) bool { return string(kept) != paddedValue }
		if len(hook.values) < paddedRecords || slices.ContainsFunc(hook.values, isChanged) {
			t.Errorf("the hook has %d of %d values, or some were changed", len(hook.values), paddedRecords)
		}
	})
}
