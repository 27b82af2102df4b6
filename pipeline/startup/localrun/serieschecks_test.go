package localrun

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// The devices of package eval show what the checks find. These cases have what a file cannot: partitions and topics.

// sample is a record of the counter x.
type sample struct {
	topic     string
	partition int
	seconds   float64
	id, x     int
}

// symptomsOf gives a pipeline n samples, one partition after the other. It returns a line for each finding.
func symptomsOf(t *testing.T, settings string, n int, of func(i int) sample) string {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: 't*', format: json}, "+settings+"}}")
	var ids []stream.Partition
	events := map[stream.Partition][]testkit.Event{}
	for i := range n {
		s := of(i)
		id := stream.Partition{Topic: "t" + s.topic, ID: int32(s.partition)}
		if events[id] == nil {
			ids = append(ids, id)
		}
		events[id] = append(events[id], testkit.Event{At: int64((s.seconds + 0.5) * 1e9), Numbers: map[string]float64{"id": float64(s.id), "x": float64(s.x)}})
	}
	var batches []stream.Batch
	for _, id := range ids {
		for i, some := range slices.Collect(slices.Chunk(events[id], BatchRecords)) {
			batches = append(batches, *testkit.BatchOf(plan, id, int64(i*BatchRecords), some, "x"))
		}
	}
	w, err := drive(plan, 1e18, batches, func(*engine.Commit) {})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, f := range w.FinalSymptoms() {
		lines = append(lines, fmt.Sprintf("%s: %s", f.Code, f.Message))
	}
	return strings.Join(lines, "\n")
}

func TestSymptoms(t *testing.T) {
	const (
		pooled  = "window: 1m, aggregates: {n: increase(x)}"
		hourly  = "window: 1h, aggregates: {n: increase(x)}"
		grouped = "group_by: id, " + pooled
		ten     = "window: 1m, aggregates: {n: increase(x) + increase(x+1) + increase(x+2) + increase(x+3) + increase(x+4) + increase(x+5) + increase(x+6) + increase(x+7) + increase(x+8) + increase(x+9)}"
		drops   = "counter-drops: In topic t, x .*"
	)
	ports := func(n int, apart float64) func(int) sample {
		return func(i int) sample { return sample{seconds: float64(i) * apart, x: i%n*1000 + i/n} }
	}
	// delayed has a sample of second 100 that arrives after some later ones.
	delayed := func(by, x int) func(int) sample {
		return func(i int) sample {
			if i == 100+by {
				return sample{seconds: 100, x: x}
			}
			if 100 <= i && i < 100+by {
				i++
			}
			return sample{seconds: float64(i), x: 1000 + i}
		}
	}
	// among has a series that drops in each second record, after some that do not.
	among := func(others int) func(int) sample {
		return func(i int) sample {
			round, id := i/(others+1), i%(others+1)
			return sample{seconds: float64(round), id: id, x: round + 1000*(id/others)*(round%2)}
		}
	}
	for _, c := range []struct {
		name, settings string
		n              int
		of             func(i int) sample
		want           string
	}{
		{"two ports", pooled, 200, ports(2, 1), drops},
		{"two ports, with one sample in a window", pooled, 200, ports(2, 67), drops},
		{"twelve ports in the order of their values", pooled, 200, ports(12, 5), drops},
		{"two ports under operations", "window: 1m, operations: [increase, rate]", 200, ports(2, 1), drops},
		{"two meters in partitions of their own", pooled, 200, func(i int) sample { return sample{partition: i % 2, seconds: float64(i), x: 45000 + i%2*1000 + i} }, drops},
		{"two meters in shards of their own", pooled, 200, func(i int) sample { return sample{topic: fmt.Sprint(i % 2), seconds: float64(i), x: i%2*1000 + i} }, ""},
		{"a gauge", pooled, 200, func(i int) sample { return sample{seconds: float64(i), x: 500 + i*i*7919%101} }, drops},
		{"a condition", "window: 1m, aggregates: {n: increase(x > 500)}", 200, ports(2, 1), ""},
		{"the day's total in windows of a day", "window: 1d, aggregates: {n: increase(x)}", 2000, func(i int) sample { return sample{seconds: 3600 * float64(i), x: i % 24 * (10 + i/24)} }, ""},
		{"a day's total that begins ever higher", "window: 1d, aggregates: {n: increase(x)}", 2000, func(i int) sample { return sample{seconds: 3600 * float64(i), x: i%24 + i/24} }, "counter-jump: .*\ncounter-corrected: .*"},
		{"restarts in one partition", "window: 1h, aggregates: {n: increase(x)}", 600, func(i int) sample { return sample{seconds: float64(i), x: i % 250} }, ""},
		{"restarts in four", "window: 1h, aggregates: {n: increase(x)}", 600, func(i int) sample { return sample{partition: i % 4, seconds: float64(i), x: i % 250} }, "counter-in-partitions: .*"},
		{"the last series that is watched", grouped, 30 * 1000, among(999), "counter-drops: In topic t, x of series id=999 decreased .*"},
		{"the first that is not", grouped, 30 * 1001, among(1000), ""},
		{"many samples of each time", pooled, 400, func(i int) sample { return sample{seconds: float64(i / 20 * 7), x: i / 20} }, ""},
		{"a jump under operations", "window: 1m, operations: [increase]", 600, func(i int) sample { return sample{seconds: float64(i), x: 1000 + i + i/400*1e6} },
			"counter-jump: .* replace this operation with an aggregate."},
		{"a series too fast to be watched for long", ten, 9000, func(i int) sample { return sample{seconds: float64(i) / 1e5, x: i + i/8900*(i%2)*1000} }, ""},
		{"two such series", ten, 9000, ports(2, 1e-5), drops},
		{"edits keep the rest of each aggregate", "window: 1m, aggregates: {a: increase(x)*8, b: 'increase_if(x, id == 0)', c: max(x)}", 600, func(i int) sample { return sample{seconds: float64(i), x: []int{20, 21, 22, 0}[i%4]} },
			"restarts-taken-back: .* " +
				regexp.QuoteMeta("`a: 'increase(x, \"any_drop\") * 8'` and `b: 'increase_if(x, id == 0, \"any_drop\")'` in aggregates.")},
		{"a jump names no limit", pooled, 600, func(i int) sample { return sample{seconds: float64(i), x: 1000 + i + i/400*1e6} },
			`counter-jump: In topic t, x jumped from 1399 to 1001400 in 1s, .* ordinary step was from 1000 to 1001 in 1s\.\D*`},
		{"restarts in two partitions", hourly, 600, func(i int) sample { return sample{partition: i % 2, seconds: float64(i), x: i % 250} }, "counter-in-partitions: .*"},
		{"a rise in two partitions", hourly, 600, func(i int) sample { return sample{partition: i % 2, seconds: float64(i), x: i} }, ""},
		{"a condition in two partitions", "window: 1h, aggregates: {n: 'increase_if(x, x > 99)'}", 600, func(i int) sample { return sample{partition: i % 2, seconds: float64(i), x: i} }, "counter-in-partitions: .*"},
		{"a move to another partition", hourly, 600, func(i int) sample { return sample{partition: i / 300, seconds: float64(i), x: i % 250} }, ""},
		{"a glitch that is a little out of order", hourly, 300, delayed(24, 0), ""},
		{"a glitch that is far out of order", hourly, 300, delayed(25, 0), "counter-out-of-order: .*"},
		{"a good sample that is far out of order", hourly, 300, delayed(100, 1100), ""},
	} {
		if got := symptomsOf(t, c.settings, c.n, c.of); !regexp.MustCompile("^" + c.want + "$").MatchString(got) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestSymptomsOfFewSamples(t *testing.T) {
	f := func(aggregate, want string, values ...int) {
		t.Helper()
		got := symptomsOf(t, "window: 1m, aggregates: {n: '"+aggregate+"'}", len(values), func(i int) sample {
			return sample{seconds: float64(60*i + 30), x: values[i]}
		})
		if !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("%s of %v: got %q, want %q", aggregate, values, got, want)
		}
	}
	const anyDrop = `: .*increase\(x, "any_drop"\).*`
	f("increase(x)", "", 42, 43, 44, 43, 44, 45)
	f("increase(x)", "counter-set-back: .* from 1001 to 600 .*", 1000, 1001, 600, 300, 1005)
	f("increase(x)", "", 1000, 1001, 0, 1002, 0, 1003)
	f("increase(x)", "counter-corrected"+anyDrop, 5, 10, 7, 6, 12, 8)
	f("increase(x)", `counter-corrected: .*"any_drop".* only if .*`, 0, 1, 2, 3, 2, 3, 4)
	f("increase(x)", `counter-corrected: .*"any_drop".* too slow .*`, 1000, 1001, 700, 701)
	f("increase(x)", "counter-set-back: .* from 5990 to 5890 .*", 5980, 5990, 5890, 5900)
	f("increase(x, 0.5)", "", 5980, 5990, 5890, 5900)
	f("increase(x)", "restarts-taken-back"+anyDrop, 20, 21, 22, 0, 20, 21, 22, 0, 20, 21)
	f("increase(x, 1000)", "restarts-taken-back"+anyDrop, 0, 4800, 5000, 0, 4800, 5000)
	f(`increase(x, "any_drop")`, "", 0, 4800, 5000, 0, 4800, 5000, 4000)
	f("increase(x, 1)", "rise-refused: .* from 1001 to 9000 .*", 1000, 1001, 9000, 9001)
	f("increase(x, 1)", "", 1000, 1001, 9000, 9000, 1002)
	f("increase(x, 1)", "", 1000, 0, 1002, 1003)
}

// Series that take the places of silent ones have not just begun. The jump of the last one shows that they are watched.
func TestOldSeriesHaveLostNoBaselines(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: t, format: json}, group_by: id, window: 1h, aggregates: {n: increase(x)}}}")
	d, err := newDriver(plan, map[string]int32{"t": 1}, nil, 1e18, false, func(*engine.Commit) error { return nil })
	for hour, offset := int64(0), 0; hour < 60 && err == nil; hour++ {
		var events []testkit.Event
		for id := 20 * min(hour, 1); id < 1020; id++ {
			x := hour + id/1019*(hour/55)*1e6
			events = append(events, testkit.Event{At: hour*3600e9 + 1800e9, Numbers: map[string]float64{"id": float64(id), "x": float64(x)}})
		}
		err = d.feed(1e18+hour*3600e9, false, []stream.Batch{*testkit.BatchOf(plan, stream.Partition{Topic: "t"}, int64(offset), events, "x")}, spans.News{})
		offset += len(events)
	}
	if err == nil {
		err = d.finish()
	}
	if found := d.Worker.FinalSymptoms(); err != nil || len(found) != 1 || !strings.Contains(found[0].Message, "id=1019 jumped from") {
		t.Errorf("got %v, %v", found, err)
	}
}

func TestLapsedValues(t *testing.T) {
	const (
		day     = 86400
		monthly = "group_by: id, window: {size: 1mo, empty: true}, aggregates: {n: integral(x)}"
		means   = "window: 1h, aggregates: {n: time_weighted_mean(x)}, "
		lapsed  = "held-value-lapsed: The value x of series id=0 was 3, .*"
	)
	// silent has one sample of series 0, and then only those of another series, which is empty.
	silent := func(x int) func(int) sample {
		return func(i int) sample {
			if i == 0 {
				return sample{x: x}
			}
			return sample{seconds: float64(i * day), id: 1}
		}
	}
	every := func(seconds float64) func(int) sample {
		return func(i int) sample { return sample{seconds: float64(i) * seconds, x: 3} }
	}
	for _, c := range []struct {
		name, settings string
		n              int
		of             func(i int) sample
		want           string
	}{
		{"a bucket that never changes", monthly, 80, silent(3), lapsed + "more than 62d.* `max_gap: 3650d` in the pipeline."},
		{"before it lapses", monthly, 50, silent(3), ""},
		{"an empty bucket", monthly, 80, silent(0), ""},
		{"max_gap is set", monthly + ", max_gap: 62d", 80, silent(3), ""},
		{"it returns in the window in which it lapses", monthly, 2, every(70 * day), lapsed},
		{"it returns just in time", monthly, 5, every(62 * day), ""},
		{"without empty windows", "group_by: id, window: 1h, operations: integral", 4, silent(3), lapsed + "empty: true.*"},
		{"overlapping windows", "group_by: id, window: {size: 3h, advance: 1h, empty: true}, aggregates: {n: integral(x)}", 4, silent(3), lapsed},
		{"a daily report in overlapping windows", "window: {size: 3h, advance: 1h}, aggregates: {n: integral(x)}", 9, every(day), ""},
		{"the mean of a device that is retired", means + "group_by: id", 4, silent(3), ""},
		{"the mean of several devices", means + "series: id", 4, silent(3), lapsed},
		{"a counter", "group_by: id, window: {size: 1mo, empty: true}, aggregates: {n: delta(x)}", 80, silent(3), ""},
		{"a series that is not watched", monthly, 1502, func(i int) sample {
			return sample{seconds: float64(i / 1501 * 80 * day), id: i, x: 3 * (i / 1500)}
		}, "held-value-lapsed: The value x of series id=1500 .*"},
	} {
		if got := symptomsOf(t, c.settings, c.n, c.of); !regexp.MustCompile("^" + c.want + "$").MatchString(got) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
