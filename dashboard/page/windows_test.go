package page

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// shows checks that a page has some texts, and lacks those that begin with !.
func shows(t *testing.T, p *Pages, address, accept string, texts ...string) {
	t.Helper()
	_, page := get(t, p, address, "Accept", accept)
	page = strings.ReplaceAll(page, "\u202f", " ")
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(page, text) == lacks {
			t.Errorf("%s has %q: %v, want %v:\n%s", address, text, lacks, !lacks, page)
		}
	}
}

func TestSnapshots(t *testing.T) {
	s := reading("p", 2, 3)
	for i, age := range []time.Duration{time.Minute, time.Hour} {
		q := &s.Worker.Shards[0].Partitions[i]
		q.SnapshotTime, q.SnapshotBytes, q.Replay = now.Add(-age).UnixNano(), 750_000, 90
	}
	for _, accept := range []string{"text/html", "text/plain"} {
		p := serving(t, simple, nil, s)
		shows(t, p, "/", accept, "A restart would load 1.50 M bytes of snapshots, up to 1 h old, and read 120 records again.")
		shows(t, p, "/?series=dome-001-aggregated", accept, "!A restart")
	}
}

const withRollup = `pipelines: {p: {source: dome-000, window: {size: 15m, timezone: Europe/Berlin}, rollups: [1d], operations: [mean], sink: "out-{size}"}}`

func readingWithRollup() status.Pipeline {
	s := reading("p", 1, 1)
	shard := &s.Worker.Shards[0]
	rollup := *shard
	shard.Sink, rollup.Sink, rollup.Partitions = "out-15m", "out-1d", slices.Clone(shard.Partitions)
	shard.Rollups = []engine.ShardStatus{rollup}
	return s
}

// The rollup's sink is the first by name, and has no result yet.
func TestRollups(t *testing.T) {
	p := serving(t, withRollup, kept{all: windows("out-15m", "", 5)}, readingWithRollup())
	shows(t, p, "/", "text/html", "every 15m in Europe/Berlin, with rollups of 1d", "selected>15m<option>1d", "<figure", "Result fields <small>in out-15m")
	shows(t, p, "/?series=out-1d", "text/html", "<option>15m<option selected>1d", "No window has been written yet", `!class="small"`, "2 Jan, 00:00 to 3 Jan, 00:00 Europe/Berlin")
	shows(t, p, "/?series=out-15m&size=1d", "text/html", "selected>1d", `data-self="?series=out-1d&amp;size=1d"`)
	shows(t, p, "/", "text/html", `data-zone="Europe/Berlin"`)
	shows(t, p, "/?series=out-1d", "text/plain", "3 Jan, 00:00 Europe/Berlin. ")
	later := serving(t, withRollup, kept{all: windows("out-1d", "", 5)}, readingWithRollup())
	shows(t, later, "/?size=1d", "text/html", "<figure", "Result fields <small>in out-1d")
}

// Whichever size reads records again, all wait.
func TestReplayOfOneSize(t *testing.T) {
	s := readingWithRollup()
	s.Worker.Shards[0].Replaying, s.Worker.Shards[0].Partitions[0].Applied = true, 50
	for _, address := range []string{"/", "/?series=out-1d"} {
		shows(t, serving(t, withRollup, nil, s), address, "text/html", "Restoring open windows", "reading its records again.", `"says">restoring open windows`)
	}
}

const ofSpans = `pipelines: {p: {source: dome-000, window: {from: runs, start: a, end: b, wait: 2h, empty: true}, operations: [mean]}}`

func TestWaitingForSpansIsNoAlarm(t *testing.T) {
	s := reading("p", 1, 1)
	q, at := &s.Worker.Shards[0].Partitions[0], now.Add(-time.Hour).UnixNano()
	q.Waits, q.Largest, q.Watermark, q.End.Stable, s.Worker.Shards[0].Watermark = true, at, at, 500, at
	shows(t, serving(t, ofSpans, nil, s), "/", "text/html", "<dd>400", `"says">waiting for spans`, `!class="look"><dt>consumer lag`, "!its first record")
}

func TestSpansOfSourceWithoutRecords(t *testing.T) {
	s := reading("p", 1, 1)
	s.Worker.Shards[0].Partitions[0].Largest = stream.None
	shows(t, serving(t, ofSpans, nil, s), "/", "text/plain", "once the source has had its first record")
}

// thirtyWindows returns the first and the last of 30 windows.
func thirtyWindows(end time.Time, size time.Duration) []point {
	return []point{{end: end.Add(-29 * size).UnixNano(), size: int64(size)}, {end: end.UnixNano(), size: int64(size)}}
}

func TestAxisOfLongWindows(t *testing.T) {
	for step, want := range map[time.Duration]string{
		4 * 24 * time.Hour:  "Dec 2025, Nov 2025, Oct 2025",
		8 * 24 * time.Hour:  "Oct 2025, Jul 2025",
		31 * 24 * time.Hour: "Jul 2025, Jan 2025, Jul 2024, Jan 2024",
	} {
		var got []string
		for _, tick := range draw(thirtyWindows(now, step), step, step, now).X {
			got = append(got, tick.Text)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("30 windows of %v have the marks %q, want %s", step, got, want)
		}
	}
}

// Days are marked at their own midnight.
func TestAxisInZone(t *testing.T) {
	zone := time.FixedZone("Far/East", 11*3600)
	at := func(now time.Time) []Tick {
		return draw(thirtyWindows(now, time.Hour), time.Hour, time.Hour, now).X
	}
	if got, want := at(sameClock(now, zone)), at(now); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the marks are %v, want %v as in UTC", got, want)
	}
}

// A device has uploaded a day of readings, which has made 8 hours the usual delay.
func TestIdleWindowSaysWhenItCloses(t *testing.T) {
	const idle = 10 * time.Second
	check := func(window string, change func(*engine.ShardStatus), texts ...string) {
		t.Helper()
		s := reading("p", 1, 1)
		shard := &s.Worker.Shards[0]
		shard.Partitions[0].Idle = true
		shard.ClosedThrough = now.Add(-8*time.Hour - idle - time.Second).UnixNano()
		shard.Due = now.Add(-8*time.Hour + time.Second).UnixNano()
		shard.ByClock = now.Add(-8*time.Hour - idle).UnixNano()
		change(shard)
		text := `pipelines: {p: {source: dome-000, operations: [mean], idle: 10s, window: ` + window + `}}`
		for _, accept := range []string{"text/html", "text/plain"} {
			shows(t, serving(t, text, nil, s), "/", accept, texts...)
		}
	}
	later := func(shard *engine.ShardStatus) {
		shard.ClosedThrough += int64(20 * time.Minute)
		shard.Due += int64(time.Hour)
	}
	const why = "Recent records have usually arrived 8 h after their event time"
	check("1h", func(*engine.ShardStatus) {}, "the window will close by the wall clock in about 11 s.", why)
	check("1h", later, "in about 1 h.", why)
	check("{session: 30m}", later, "the next session will close by the wall clock in about 1 h.", why)

	// Without a delay, only the end of the window, grace and idle count.
	check("1h", func(shard *engine.ShardStatus) {
		shard.ClosedThrough = now.UnixNano()
		shard.ByClock = now.Add(-idle).UnixNano()
	}, "in about 1 h.", "!Recent records")

	// The default idle overlaps with grace, and is no delay of the records.
	check("1h", func(shard *engine.ShardStatus) {
		shard.ClosedThrough = now.UnixNano()
		shard.Grace = int64(30 * time.Second)
		shard.BehindClock = int64(90 * time.Second)
		shard.ByClock = now.UnixNano() - shard.BehindClock
	}, "in about 1 h 2 min.", "!Recent records")

	// The verdict explains an import, and the engine names no time for a second stage.
	check("1h", func(shard *engine.ShardStatus) { shard.HistoryDue = now.Add(time.Minute).UnixNano() }, "by the wall clock.", "!Recent records")
	check("1h", func(shard *engine.ShardStatus) { shard.ByClock = stream.None }, "by the wall clock.", "!Recent records")
}
