package page

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

var now = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// planOf compiles a spec with one pipeline, p.
func planOf(t testing.TB, text string) *planner.Plan {
	t.Helper()
	path := filepath.Join(t.TempDir(), "spec.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := spec.Load([]string{path}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := planner.Compile(loaded.Pipelines[0], planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

const simple = "pipelines:\n  p: {source: \"dome-*\", window: 1s, operations: [mean, min, max]}\n"

// reading returns a pipeline that reads topics of so many partitions each.
func reading(name string, topics, partitions int) status.Pipeline {
	at := now.Add(-time.Second).UnixNano()
	p := status.Pipeline{
		Name: name, State: status.Reading, Since: now.Add(-time.Hour), Work: status.Step, Begun: now, Told: now,
		Worker: engine.Status{Now: now.UnixNano(), Joined: true},
		Counts: map[stream.Partition]engine.Counts{}, Offsets: map[stream.Partition]int64{}, Windows: 3, Results: 3,
	}
	for i := range topics {
		topic := fmt.Sprintf("dome-%03d", i)
		s := engine.ShardStatus{
			Shard: topic + "-aggregated", Sink: topic + "-aggregated", Need: partitions, Owned: partitions,
			SplitSince: stream.None, ClosedThrough: at - 1e9, CommittedThrough: at - 1e9, Watermark: at, ByClock: stream.None,
			Grace: 1e9, Idle: 10e9, BehindClock: 10e9,
		}
		for n := range partitions {
			id := stream.Partition{Topic: topic, ID: int32(n)}
			s.Partitions = append(s.Partitions, engine.PartitionStatus{
				Partition: id, Committed: 100, Applied: 100, Largest: at, Watermark: at, Active: at, Stop: stream.None,
				End: stream.End{Stable: 100, High: 100, Asked: at},
			})
			p.Counts[id], p.Offsets[id] = engine.Counts{Aggregated: 90, Late: 10}, 100
		}
		p.Worker.Shards = append(p.Worker.Shards, s)
	}
	p.Progress = status.Follow(nil, p.Worker, p.Logs)
	return p
}

// kept are results that a test keeps.
type kept struct {
	all []results.Record
	err error
}

func (k kept) Last(_ context.Context, sinks []string, choose func([]results.Series) []results.Series) (found []results.Record, err error) {
	var there []results.Series
	for _, r := range k.all {
		if s := (results.Series{Sink: r.Topic, Key: r.Key}); slices.Contains(sinks, s.Sink) && !slices.Contains(there, s) {
			there = append(there, s)
		}
	}
	slices.SortFunc(there, results.Series.Compare)
	wanted := choose(there)
	for _, r := range k.all {
		if slices.Contains(wanted, results.Series{Sink: r.Topic, Key: r.Key}) {
			found = append(found, r)
		}
	}
	return found, k.err
}

// windows returns n results of a series, the last of which ended a second ago.
func windows(sink, key string, n int) (all []results.Record) {
	for i := range n {
		middle := now.Add(time.Duration(i-n)*time.Second - 500*time.Millisecond)
		x := float64(i)
		all = append(all, results.Record{
			Topic: sink, Key: key, Names: []string{"time", "window_size", "count", "mean_t", "min_t", "max_t", "mean_u", "min_u", "max_u"},
			Units: []string{"s", "s", "", "K", "K", "K", "", "", ""}, Values: []any{float64(middle.UnixMicro()) / 1e6, 1.0, 10.0, x, x - 1, x + 1, nil, -1.0, 1.0},
		})
	}
	return all
}

// serving returns pages of these pipelines.
func serving(t testing.TB, text string, from Results, all ...status.Pipeline) *Pages {
	p := &Pages{
		Pipelines: func() []status.Pipeline { return all }, Specs: map[string]Spec{}, History: &dashboard.History{},
		Results: from, Now: func() time.Time { return now },
	}
	plan := planOf(t, text)
	for i := range all {
		p.Specs[all[i].Name] = Spec{text, plan}
	}
	return p
}

func get(t testing.TB, p *Pages, address string, header ...string) (int, string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, address, http.NoBody)
	r.Header.Set("Accept", "text/html,*/*")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	p.Handler().ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// wellFormed checks what browsers forgive, but a change of the page could trip over.
func wellFormed(t *testing.T, html string) {
	t.Helper()
	if strings.Contains(html, "NaN") || strings.Contains(html, "ZgotmplZ") || strings.Contains(html, "%!") {
		t.Errorf("the page has a value that is none:\n%s", html)
	}
	d := xml.NewDecoder(strings.NewReader(html))
	d.Strict, d.AutoClose, d.Entity = false, xml.HTMLAutoClose, xml.HTMLEntity
	for {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			return
		} else if err != nil && !strings.Contains(err.Error(), "unexpected end element") && !strings.Contains(err.Error(), "closed by") {
			t.Fatalf("%v in\n%s", err, html)
		}
	}
}

// One pipeline is shown at once, with its plot, its account and its partitions.
func TestOnePipeline(t *testing.T) {
	p := serving(t, simple, kept{all: append(windows("dome-000-aggregated", "dome-000", 60), windows("dome-001-aggregated", "dome-001", 60)...)}, reading("p", 2, 3))
	code, html := get(t, p, "/")
	wellFormed(t, html)
	for _, want := range []string{
		"<title>p · aggrun", "Keeping up", "statistics for dome-*, every 1", "<option selected>t<option>u", "mean <b>59<", "from <b>58</b> to <b>60</b> K",
		`href="?field=t&amp;series=dome-001-aggregated&#43;dome-001"`, "matches the sum above", "6 partitions", "dome-000/0</span>", "source: &#34;dome-*&#34;",
	} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
	if code != http.StatusOK {
		t.Errorf("status %d", code)
	}
	_, html = get(t, p, "/?field=u&series=dome-001-aggregated+dome-001")
	if !strings.Contains(html, "<option>t<option selected>u") || !strings.Contains(html, `data-self="?field=u&amp;series=dome-001-aggregated&#43;dome-001"`) {
		t.Errorf("the field and topic are not chosen:\n%s", html)
	}
	wellFormed(t, html)
}

// Results that are strings are shown in place of figures.
func TestStringResults(t *testing.T) {
	all := windows("dome-000-aggregated", "dome-000", 3)
	for i, state := range []any{"a/b;<c>", nil, "full"} {
		all[i].Names, all[i].Values = append(all[i].Names[:3], "state"), append(all[i].Values[:3], state)
	}
	text := `pipelines: {p: {source: "dome-*", window: 1s, aggregates: {state: last(status)}}}`
	_, html := get(t, serving(t, text, kept{all: all}, reading("p", 1, 1)), "/")
	wellFormed(t, html)
	for _, want := range []string{"state <b>“full”</b>", "<details open>", `<td class="n">“a/b;&lt;c&gt;”`, "/“a%2Fb%3B&lt;c&gt;”/"} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
}

func TestListResults(t *testing.T) {
	all := windows("dome-000-aggregated", "dome-000", 3)
	for i, codes := range []any{json.RawMessage("[" + strings.Repeat("7,", 500) + "7]"), nil, json.RawMessage("[404,500]")} {
		all[i].Names, all[i].Values = append(all[i].Names[:3], "codes"), append(all[i].Values[:3], codes)
	}
	text := `pipelines: {p: {source: "dome-*", window: 1s, aggregates: {codes: "collect_set(code, 600)"}}}`
	_, html := get(t, serving(t, text, kept{all: all}, reading("p", 1, 1)), "/")
	wellFormed(t, html)
	for _, want := range []string{"codes <b>[404,500]</b>", "<details open>", `<td class="n">[7,7,`, "…]"} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
}

// Sessions have no size, and one of a single record no length.
func TestSessions(t *testing.T) {
	all := windows("dome-000-aggregated", "dome-000", 3)
	for i, length := range []float64{0, 0.5, 0} {
		all[i].Names, all[i].Values = append(all[i].Names[:3], "window_start", "km"), append(all[i].Values[:1], length, 1.0, 1e9, 7.0)
	}
	text := `pipelines: {p: {source: "dome-*", window: {session: 30s}, aggregates: {km: sum(x)}}}`
	_, html := get(t, serving(t, text, kept{all: all}, reading("p", 1, 1)), "/")
	wellFormed(t, html)
	for _, want := range []string{"for each session", "A session is written once all partitions are 31", "<option selected>km"} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
}

// Groups are found in the results, and can be chosen as well.
func TestGroups(t *testing.T) {
	var all []results.Record
	for i := range 20 {
		all = append(all, windows("out", fmt.Sprintf(`["n%02d",null]`, i), 5)...)
	}
	for i := range all {
		all[i].Names = slices.Insert(slices.Clone(all[i].Names), 3, "a", "b")
		all[i].Units = slices.Insert(slices.Clone(all[i].Units), 3, "", "")
		all[i].Values = slices.Insert(slices.Clone(all[i].Values), 3, any("n"), nil)
	}
	s := reading("p", 1, 1)
	s.Worker.Shards[0].Sink = "out"
	p := serving(t, "pipelines:\n  p: {source: dome-000, group_by: [a, b], window: 1s, operations: [mean, min, max], sink: out}\n", kept{all: all}, s)
	_, html := get(t, p, "/?series="+url.QueryEscape(`out ["n09",null]`))
	wellFormed(t, html)
	for _, want := range []string{"selected>n09, null", "<span>n15, null</span>", "9 to 16 of 20", "mean <b>4"} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
}

// The overview has the worst pipeline first, can be searched, and has 50 on a page.
func TestOverview(t *testing.T) {
	var all []status.Pipeline
	for i := range 120 {
		all = append(all, reading(fmt.Sprintf("p%03d", i), 1, 1))
	}
	all[77].State, all[77].Error = status.Stopped, "no permission"
	p := serving(t, simple, nil, all...)
	_, html := get(t, p, "/")
	wellFormed(t, html)
	rows := regexp.MustCompile(`\?pipeline=(p\d+)`).FindAllStringSubmatch(html, -1)
	if len(rows) != overviewRows || rows[0][1] != "p077" || rows[1][1] != "p000" {
		t.Errorf("%d rows, beginning with %v", len(rows), rows[:2])
	}
	for _, want := range []string{"1 pipeline needs attention", "119 others are keeping up", "1 to 50 of 120", "▲ "} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if _, html = get(t, p, "/?q=P11&only=well"); strings.Count(html, "?pipeline=") != 10 {
		t.Errorf("the search finds %d", strings.Count(html, "?pipeline="))
	}
	if code, html := get(t, p, "/?pipeline=nobody"); code != http.StatusNotFound || !strings.Contains(html, "There is no pipeline nobody") {
		t.Errorf("%d %s", code, html)
	}
	if _, text := get(t, p, "/", "Accept", "*/*"); !strings.Contains(text, "\np077") || !strings.HasSuffix(text, "the next ones are at ?page=2\n") || strings.Contains(text, "<") {
		t.Errorf("as text:\n%s", text)
	}
	if code, html := get(t, serving(t, simple, nil), "/"); code != http.StatusOK || !strings.Contains(html, "No pipeline has started") {
		t.Errorf("without pipelines: %d %s", code, html)
	}
}

// What producers, registries and users wrote stays text.
func TestTextStaysText(t *testing.T) {
	const evil = `<script>alert(1)</script>"'>`
	s := reading("p", 1, 1)
	s.Losses = []status.Loss{{Records: 1, What: "records cannot be read", Advice: evil, Last: now, Example: stream.DeadLetter{Reason: evil + "\x1b[31m"}}}
	s.Problems = active(finding.Problem(finding.BadRecords, "%s", evil+"\x1b").In(evil+"\x1b").Do("`%s`", evil).Run(evil + "\x1b"))
	s.WarnedWindows = []outlook.Entry{{Sinks: []string{evil + "\x1b"}}}
	s.Events = []problems.Event{{Title: evil, Detail: evil + "\x1b"}}
	s.Counts = map[stream.Partition]engine.Counts{{Topic: "dome-000"}: {Aggregated: 1, Bad: 1}}
	all := windows("dome-000-aggregated", "dome-000", 3)
	for i := range all {
		all[i].Names[3], all[i].Units[3] = "mean_=cmd|' /C calc'!A0", evil
	}
	p := serving(t, simple, kept{all: all, err: errors.New(evil)}, s)
	_, html := get(t, p, "/?q="+url.QueryEscape(evil)+"&field="+url.QueryEscape(evil))
	if strings.Contains(html, "<script>alert") || strings.Count(html, "<script") != 1 {
		t.Errorf("a text became a script:\n%s", html)
	}
	if _, text := get(t, p, "/", "Accept", "text/plain"); strings.Contains(text, "\x1b") {
		t.Errorf("a text can control the terminal: %q", text)
	}
	_, csv := get(t, p, "/results.csv")
	if lines := strings.Split(strings.TrimSpace(csv), "\n"); len(lines) != 4 || !strings.HasPrefix(lines[1], "dome-000-aggregated,dome-000,2026-01-02T11:59:56.5Z,1,10,0,-1,1,") {
		t.Errorf("results.csv has\n%s", csv)
	}
}

// A site that directs its own name to this machine must not read the page.
func TestForeignHost(t *testing.T) {
	p := serving(t, simple, nil, reading("p", 1, 1))
	server := httptest.NewServer(p.Handler())
	defer server.Close()
	for host, want := range map[string]int{
		"": 200, "localhost": 200, "localhost:1": 200, "127.0.0.1:80": 200, "[::1]:80": 200, "aggrun.localhost": 200,
		"example.org": 403, "127.0.0.1.example.org": 403, "10.0.0.1": 403,
	} {
		r, err := http.NewRequest(http.MethodGet, server.URL, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want || resp.Header.Get("Content-Security-Policy") == "" {
			t.Errorf("Host %q: %d, want %d; %v", host, resp.StatusCode, want, resp.Header)
		}
	}
	if code, _ := get(t, p, "/page/style.css"); code != http.StatusOK {
		t.Errorf("style.css: %d", code)
	}
	if code, _ := get(t, p, "/page/..%2ftemplates%2fparts.html"); code == http.StatusOK {
		t.Error("templates are served")
	}
}

// Any results can be drawn, with gaps, without values, and with values of any size.
func TestDraw(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	odd := []float64{math.NaN(), math.Inf(1), math.Inf(-1), math.MaxFloat64, -math.MaxFloat64, math.SmallestNonzeroFloat64, 0}
	number := regexp.MustCompile(`^[-0-9.MLHVhZ ]*$`)
	for range 2000 {
		var all []point
		end, scale := r.Int64N(2*now.UnixNano()), math.Pow(10, float64(r.IntN(40)-20))
		for range r.IntN(9) {
			end += int64(time.Second) * (1 + r.Int64N(3)*r.Int64N(1000))
			w := point{end, int64(time.Second), float64(r.IntN(3)), r.NormFloat64() * scale, r.NormFloat64() * scale, r.NormFloat64() * scale, "", "", "", nil}
			if r.IntN(4) == 0 {
				w.mid = odd[r.IntN(len(odd))]
			}
			all = append(all, w)
		}
		p := draw(all, time.Second, time.Second, now)
		if len(all) == 0 {
			if p != nil {
				t.Fatal("nothing was drawn")
			}
			continue
		}
		for _, path := range []string{p.Band, p.Line, p.Bars} {
			if !number.MatchString(path) {
				t.Fatalf("%+v gives the path %s", all, path)
			}
		}
		if !(p.Low < p.High) || len(p.Y) > 12 || len(p.X) > 12 || strings.Count(p.Values, ";") != len(all) {
			t.Fatalf("%+v gives %+v", all, p)
		}
	}
}

// A window of a day or more has the date of its end, too.
func TestSpanOfLongWindows(t *testing.T) {
	from := time.Date(2026, 2, 28, 23, 0, 0, 0, time.UTC)
	for length, want := range map[time.Duration]string{time.Hour: "23:00 to 00:00", 743 * time.Hour: "28 Feb, 23:00 to 31 Mar, 22:00"} {
		if got := span(from.UnixNano(), from.Add(length).UnixNano(), from); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// BenchmarkPage is the cost of a page: go test ./dashboard/page -bench Page.
func BenchmarkPage(b *testing.B) {
	var all []status.Pipeline
	for i := range 1000 {
		all = append(all, reading(fmt.Sprintf("p%03d", i), 2, 5))
	}
	for name, address := range map[string]string{"overview of 1,000 pipelines": "/", "one of them": "/?pipeline=p007"} {
		b.Run(name, func(b *testing.B) {
			p := serving(b, simple, kept{all: windows("dome-000-aggregated", "dome-000", 240)}, all...)
			for b.Loop() {
				p.shared.at = time.Time{} // as if nobody else looked
				if code, _ := get(b, p, address); code != http.StatusOK {
					b.Fatal(code)
				}
			}
		})
	}
}
