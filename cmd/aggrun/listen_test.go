package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// Each command of the stage that runs pipelines also serves metrics. They are read
// all the time, and the counts must add up at every moment.

var listensAt = regexp.MustCompile(`health at (http://\S+)/metrics`)

// audit reads the metrics of a command until it is done, and most often in tests at
// full size.
func (s *stage) audit(stderr *buffer, done <-chan struct{}) {
	pause := time.Duration(testsize.Rounds(500, 50)) * time.Millisecond
	for {
		select {
		case <-done:
			return
		case <-time.After(pause):
		}
		if at := listensAt.FindStringSubmatch(stderr.String()); at != nil {
			if _, text, err := get(at[1] + "/metrics"); err == nil {
				s.balance(text)
			}
		}
	}
}

func get(url string) (code int, text string, err error) {
	client := http.Client{Timeout: patient}
	resp, err := client.Get(url)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(body), err
}

var fateLabel = regexp.MustCompile(`fate="(\w+)",`)

// balance checks that the fates of each partition add up to the offsets by which
// its commits advanced. It returns the sums of the fates.
func (s *stage) balance(text string) map[string]float64 {
	fates, of, moved := map[string]float64{}, map[string]float64{}, map[string]float64{}
	for line := range strings.Lines(text) { // a regular expression would cost more than the worker does
		name, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "{")
		end := strings.LastIndex(rest, "} ")
		if end < 0 || strings.HasPrefix(name, "#") {
			continue
		}
		labels := rest[:end]
		value, err := strconv.ParseFloat(rest[end+2:], 64)
		switch {
		case err != nil:
			s.t.Errorf("%s: %v", line, err)
		case name == "aggrun_records_total":
			fate := fateLabel.FindStringSubmatch(labels)
			fates[fate[1]] += value
			of[strings.Replace(labels, fate[0], "", 1)] += value
		case name == "aggrun_offsets_committed_total":
			moved[labels] = value
		}
	}
	for labels, n := range moved {
		if of[labels] != n {
			s.t.Errorf("%s: commits moved %v offsets, and %v have a fate", labels, n, of[labels])
		}
	}
	if len(of) > len(moved) {
		s.t.Errorf("%d partitions have fates, and %d were committed", len(of), len(moved))
	}
	return fates
}

// TestEndToEndListen checks that a worker reports that it is ready, and what
// happened to each record.
func TestEndToEndListen(t *testing.T) {
	s := newStage(t)
	b := s.badRecords()
	w := s.start("run", "-f", s.spec(`
pipelines:
  MY-p: {source: {topics: [MY-dome], fields: [value0], where: "value0 < 2"}, window: {size: 2s, advance: 1s}, operations: [count], sink: MY-out}
`))
	defer w.stop()
	want := map[string]float64{"aggregated": float64(b.good), "dead_letter": float64(len(b.bad)), "late": 0, "skipped": 0, "filtered": 0, "deleted": 0, "tombstone": 0, "control_or_aborted": 0}
	testcluster.Eventually(t, func() bool {
		_, text, err := get(w.at(t) + "/metrics")
		got := s.balance(text)
		return err == nil && fmt.Sprint(got) == fmt.Sprint(want)
	})
	testcluster.Eventually(t, func() bool {
		code, text, err := get(w.at(t) + "/readyz")
		return err == nil && code == http.StatusOK && text == "ok\n"
	})
	if code, text, err := get(w.at(t) + "/livez"); err != nil || code != http.StatusOK {
		t.Errorf("it does not live: %d %s %v", code, text, err)
	}
	if o := w.end(); o.code != 0 {
		t.Errorf("exit code %d\n%s", o.code, o.stderr)
	}
}

// at waits until the command has printed its address.
func (w *work) at(t *testing.T) string {
	t.Helper()
	var at []string
	testcluster.Eventually(t, func() bool {
		at = listensAt.FindStringSubmatch(w.stderr.String())
		return at != nil
	})
	return at[1]
}

// TestEndToEndNotReady checks that a worker is not ready while a registry is down,
// and names the registry.
func TestEndToEndNotReady(t *testing.T) {
	s := newStage(t)
	s.badRecords()
	s.SourceRegistry = s.failing(s.SourceRegistry, 1<<40)
	w := s.start("run", "-f", s.spec(`
pipelines:
  MY-p: {source: {topics: [MY-dome], fields: [value0]}, window: 20s, operations: [count], sink: MY-out}
`))
	defer w.stop()
	testcluster.Eventually(t, func() bool {
		code, text, err := get(w.at(t) + "/readyz")
		return err == nil && code == http.StatusServiceUnavailable &&
			strings.Contains(text, "pipeline "+s.Prefix+"p: starting: ") &&
			strings.Contains(text, "pipeline "+s.Prefix+"p: the source schema registry is not responding, since ")
	})
	if code, text, err := get(w.at(t) + "/livez"); err != nil || code != http.StatusOK {
		t.Errorf("it does not live: %d %s %v", code, text, err)
	}
}

// TestEndToEndPortTaken checks that an address in use is an error at the start.
func TestEndToEndPortTaken(t *testing.T) {
	s := newStage(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	at := taken.Addr().String()
	o := s.run("run", "--listen", at, "-f", s.spec("pipelines:\n  MY-p: {source: MY-dome, window: 1s, operations: [count]}\n"))
	if o.code != 1 || !strings.Contains(o.stderr, "aggrun: --listen "+at+": ") {
		t.Errorf("exit code %d\n%s", o.code, o.stderr)
	}
}

// TestEndToEndStalledShard checks that of two shards only the stuck one is
// reported. A producer has left a transaction open in its topic.
func TestEndToEndStalledShard(t *testing.T) {
	s := newStage(t)
	good, held := s.CreateTopic(t, "good", 1), s.CreateTopic(t, "held", 1)
	schema, id := s.register(good, `{"type":"record","name":"dome","fields":[{"name":"value0","type":"double"}]}`)
	value := s.value(schema, id, map[string]any{"value0": 1.5})
	now := time.Now().Truncate(time.Second)
	for i := range 20 {
		at := now.Add(time.Duration(i-20) * 100 * time.Millisecond)
		s.produce(&kgo.Record{Topic: good, Value: value, Timestamp: at}, &kgo.Record{Topic: held, Value: value, Timestamp: at})
	}
	open := s.Client(t, kgo.TransactionalID(s.Prefix+"open"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionTimeout(5*time.Minute))
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := open.ProduceSync(s.context(), &kgo.Record{Topic: held, Value: value, Timestamp: now}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	monitor := s.inProcess(s.spec(`
pipelines:
  MY-p: {source: {topics: [MY-good, MY-held], fields: [value0]}, window: {size: 1s, grace: 0s}, idle: 500ms, operations: [count], sink: {topic: "{topic}-out"}}
`))
	want := fmt.Sprintf("pipeline %sp, shard %q: stalled: a producer has an open transaction at offset 20 of topic %s, partition 0, and the records after it cannot be read yet, since ", s.Prefix, held+"-out", held)
	testcluster.Eventually(t, func() bool {
		var told []string
		for _, trouble := range dashboard.Troubles(monitor.Pipelines(), time.Now().Add(57*time.Second)) {
			told = append(told, trouble.String())
		}
		return len(told) == 1 && strings.HasPrefix(told[0], want)
	})
}

// inProcess runs a spec until the test ends.
func (s *stage) inProcess(path string) *monitor.Monitor {
	s.t.Helper()
	o := specs{paths: []string{path}}
	_, plans, err := o.load()
	if err != nil {
		s.t.Fatal(err)
	}
	monitor, done := &monitor.Monitor{}, make(chan error, 1)
	cfg := supervisor.Config{
		Brokers: s.Brokers, Registries: map[string]string{"source": s.SourceRegistry, "sink": s.SinkRegistry}, Group: s.Prefix + "group",
		Log: slog.New(slog.DiscardHandler), Monitor: monitor, Fatal: func(err error) { panic(err) },
	}
	ctx, stop := context.WithCancel(s.context())
	go func() {
		_, err := supervisor.Run(ctx, cfg, plans)
		done <- err
	}()
	s.t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			s.t.Error(err)
		}
	})
	return monitor
}

// TestEndToEndStatus checks that aggrun status prints what the page says, of all
// pipelines and of one.
func TestEndToEndStatus(t *testing.T) {
	s := newStage(t)
	s.badRecords()
	w := s.start("run", "-f", s.spec(`
pipelines:
  MY-p: {source: {topics: [MY-dome], fields: [value0]}, window: 2s, operations: [count], sink: MY-out}
  MY-q: {source: MY-nothing, window: 2s, operations: [count]}
`))
	defer w.stop()
	status := func(args ...string) outcome {
		var out, err buffer
		code := execute(t.Context(), append([]string{"status", w.at(t)}, args...), streams{out: &out, err: &err, env: unset})
		return outcome{code, out.String(), err.String()}
	}
	testcluster.Eventually(t, func() bool {
		o := status()
		return o.code == 0 && strings.Contains(o.stdout, "\n"+s.Prefix+"p ") && strings.Contains(o.stdout, "\nPIPELINE ")
	})
	testcluster.Eventually(t, func() bool {
		o := status("--pipeline", s.Prefix+"p")
		return o.code == 0 && strings.Contains(o.stdout, "\nRECORD OUTCOMES\n") && strings.Contains(o.stdout, "matches the sum above")
	})
	if o := status("--pipeline", "nobody"); o.code == 0 || !strings.Contains(o.stderr, "There is no pipeline nobody") {
		t.Errorf("%+v", o)
	}

	other := s.start("run", "-f", s.spec(`pipelines: {MY-r: {source: MY-dome, window: 2s, operations: [count], sink: MY-more}}`))
	defer other.stop()
	testcluster.Eventually(t, func() bool {
		o := status(other.at(t), "--pipeline", s.Prefix+"r")
		return o.code == 0 && strings.Contains(o.stdout, "responding: 2 of 2") && strings.Contains(o.stdout, "WATERMARK") && strings.Count(o.stdout, "\n== ") == 1
	})
	gone := other.at(t)
	other.end()
	if o := status(gone); o.code == 0 || !strings.Contains(o.stdout, "\n"+s.Prefix+"q ") || !strings.Contains(o.stderr, "cannot reach aggrun at "+gone) {
		t.Errorf("%+v", o)
	}
}
