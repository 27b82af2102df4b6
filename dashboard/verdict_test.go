package dashboard

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// quiet changes p so that its partition 1 has been silent for some time.
func quiet(p *status.Pipeline, d time.Duration) {
	s := &p.Worker.Shards[0]
	s.Watermark, s.Partitions[0].Watermark = ago(d).UnixNano(), now.UnixNano()
	s.Partitions[1].Watermark, s.Partitions[1].Active = ago(d).UnixNano(), ago(d).UnixNano()
}

// only makes counts all that p has read.
func only(p *status.Pipeline, c engine.Counts) {
	p.Counts = map[stream.Partition]engine.Counts{{Topic: "dome"}: c}
}

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		change func(p *status.Pipeline)
		idle   time.Duration
		trend  Trend
		grade  Grade
		want   string
	}{
		"all is well": {func(*status.Pipeline) {}, 0, Trend{}, Well, "Keeping up"},
		"it stopped": {func(p *status.Pipeline) { p.State, p.Error = status.Stopped, "no permission: see the ACLs" }, 0, Trend{}, Broken,
			"Stopped. No permission: see the ACLs."},
		"it stopped since records are lost": {func(p *status.Pipeline) {
			p.State, p.Error = status.Stopped, "topic dome, partition 0: retention has removed the records; use --accept-offsets"
		}, 0, Trend{}, Broken, "Stopped. Topic dome, partition 0: retention has removed the records; use --accept-offsets."},
		"a new version stands by": {func(p *status.Pipeline) {
			p.State = status.Preparing
			p.Problems = active(finding.Problem(finding.StandingBy, "Offset 1 is bad.").Titled("Standing by"))
		}, 0, Trend{}, Broken, "Standing by. Offset 1 is bad."},
		"a new where lets nothing pass": {func(p *status.Pipeline) { p.FiltersAll = true }, 0, Trend{}, Loses,
			"No results: the new spec filters out every recent record. Check the condition in source.where. Windows that close in the meantime get no result."},
		"a sink refuses": {func(p *status.Pipeline) {
			p.Worker.Shards[0].Hold = engine.Hold{Reason: "no permission", Since: ago(time.Minute).UnixNano(), Next: now.Add(44 * time.Second).UnixNano()}
			p.Worker.Shards = append(p.Worker.Shards, engine.ShardStatus{Shard: "other", Sink: "other", SplitSince: stream.None})
		}, 0, Trend{}, Broken, "Cannot write to topic dome-out. No permission. The results are kept, so nothing is lost. The next retry is in 44\u202fs."},
		"a partition is silent": {func(p *status.Pipeline) { quiet(p, 42*time.Second) }, 5 * time.Minute, Trend{}, Waits,
			"Waiting for dome, partition 1: no records for 42\u202fs. Windows wait for another 4\u202fmin 18\u202fs, and are then written with the records that have arrived."},
		"it is waited for as long as it takes": {func(p *status.Pipeline) { quiet(p, time.Hour) }, 0, Trend{}, Waits,
			"Waiting for dome, partition 1: no records for 1\u202fh. Windows stay open until more records arrive, because the spec has `idle: off`."},
		"its records are old": {func(p *status.Pipeline) {
			quiet(p, time.Hour)
			p.Worker.Shards[0].Partitions[1].Active = now.UnixNano()
		}, 0, Trend{}, Waits,
			"Waiting for dome, partition 1: the last record is 1\u202fh old"},
		"two are silent": {func(p *status.Pipeline) {
			quiet(p, time.Minute)
			p.Worker.Shards[0].Partitions = append(p.Worker.Shards[0].Partitions, p.Worker.Shards[0].Partitions[1])
		}, 0, Trend{}, Waits, "Waiting for dome, partition 1, and 1 more partition: no records for 1\u202fmin. Windows stay open until more records arrive, because the spec has `idle: off`."},
		"one was given up": {func(p *status.Pipeline) {
			quiet(p, time.Hour)
			p.Worker.Shards[0].Partitions[1].Idle, p.Worker.Shards[0].Watermark = true, now.UnixNano()
		}, time.Minute, Trend{}, Well, "Keeping up, with 1 idle partition"},
		"all records are old": {func(p *status.Pipeline) {
			for i := range p.Worker.Shards[0].Partitions {
				p.Worker.Shards[0].Partitions[i].Largest, p.Worker.Shards[0].Partitions[i].Watermark = ago(time.Hour).UnixNano(), ago(time.Hour).UnixNano()
			}
			p.Worker.Shards[0].Watermark = ago(time.Hour).UnixNano()
		}, time.Minute, Trend{}, Well, "Keeping up with records that are 1\u202fh old"},
		"old records only wait for their commit": {func(p *status.Pipeline) {
			for i := range p.Worker.Shards[0].Partitions {
				q := &p.Worker.Shards[0].Partitions[i]
				q.Largest, q.Watermark, q.Applied = ago(time.Hour).UnixNano(), ago(time.Hour).UnixNano(), q.Committed+2500
			}
			p.Worker.Shards[0].Watermark = ago(time.Hour).UnixNano()
		}, time.Minute, Trend{Lag: 5000, Rate: 1000}, Well, "Keeping up with records that are 1\u202fh old"},
		"another shard than the slowest replays": {func(p *status.Pipeline) {
			p.Worker.Shards = append(p.Worker.Shards, engine.ShardStatus{Shard: "other", SplitSince: stream.None, Watermark: stream.None, Replaying: true})
		}, 0, Trend{}, Begins, "Restoring open windows. Their records are being read again, but none is counted twice."},
		"a partition has few records": {func(p *status.Pipeline) { quiet(p, 8*time.Second) }, time.Minute, Trend{}, Well, "Keeping up"},
		"it catches up": {func(p *status.Pipeline) {
			quiet(p, time.Hour)
			p.Worker.Shards[0].Partitions[1].End.Stable = 9e6
			p.Progress = status.Follow(nil, p.Worker, p.Logs)
		}, time.Minute, Trend{Lag: 9e6, Gain: 1e5}, Waits, "Catching up: 9.00\u202fM records to go, about 1\u202fmin 30\u202fs"},
		"it falls behind": {func(p *status.Pipeline) {
			quiet(p, time.Hour)
			p.Worker.Shards[0].Partitions[1].End.Stable = 9e6
			p.Progress = status.Follow(nil, p.Worker, p.Logs)
		}, time.Minute, Trend{Lag: 9e6}, Waits, "Falling behind: the consumer lag is 9.00\u202fM records. Records are arriving faster than they are read. Adding a worker may help."},
		"a warning is active": {func(p *status.Pipeline) {
			late := finding.Problem(finding.LateAfterIdle, "Rollup 1mo: 3 are late.").Titled("Late").Do("Repair them.").Run("aggrun backfill")
			p.Problems = active(late.On("a"), late.On("b"))
		}, 0, Trend{}, Loses, "Late (topic a, and 1 more). Rollup 1mo: 3 are late. Repair them: `aggrun backfill`"},
		"a stop follows another error": {func(p *status.Pipeline) {
			p.Problems = active(finding.Problem(finding.SinkBlocked, "Denied."), finding.Problem(finding.PipelineStopped, "Why.").Titled("Stopped"))
		}, 0, Trend{}, Broken, "Stopped. Why."},
		"a silent partition delays no window": {func(p *status.Pipeline) {
			quiet(p, time.Minute)
			p.Worker.Shards[0].Due = now.Add(time.Minute).UnixNano()
		}, 0, Trend{}, Well, "Keeping up"},
		"a quiet shard does not hide one that waits": {func(p *status.Pipeline) {
			quiet(p, 42*time.Second)
			p.Worker.Shards = append(p.Worker.Shards, engine.ShardStatus{Shard: "other", SplitSince: stream.None, Watermark: ago(time.Hour).UnixNano()})
		}, time.Minute, Trend{Lag: 500, Gain: math.NaN()}, Waits, "Catching up: 500 records to go"},
		"few are late":     {func(p *status.Pipeline) { p.Losses = []status.Loss{{Records: 1, Last: now}} }, 0, Trend{}, Well, "Keeping up"},
		"many are revised": {func(p *status.Pipeline) { p.Losses = []status.Loss{{Records: 50, Last: now, Revised: true}} }, 0, Trend{}, Well, "Keeping up"},
		"the only recent record is late": {func(p *status.Pipeline) {
			p.Losses = []status.Loss{{Records: 1, What: "records were late", Example: stream.DeadLetter{Late: true}, Last: now}}
		}, 0, Trend{Recent: engine.Outcomes{Late: 1}}, Waits, "100\u202f% of the recent records are missing from the results. Records were late."},
		"many are late": {func(p *status.Pipeline) {
			p.Losses = []status.Loss{{Records: 12, What: "records were late", Example: stream.DeadLetter{Late: true}, Last: now}}
		}, 0, Trend{Recent: engine.Outcomes{Late: 12}}, Waits, "100\u202f% of the recent records are missing from the results. Records were late."},
		"many are lost": {func(p *status.Pipeline) {
			p.Losses = []status.Loss{{Records: 50, What: "records cannot be read", Advice: "See the reason.", Last: ago(time.Minute)}}
		}, 0, Trend{}, Waits, "25\u202f% of the records are missing from the results. Records cannot be read. See the reason."},
		"all are lost": {func(p *status.Pipeline) {
			only(p, engine.Counts{Bad: 50})
			p.Losses = []status.Loss{{Records: 50, What: "records cannot be read", Last: now}}
		}, 0, Trend{}, Waits, "100\u202f% of the records are missing from the results. Records cannot be read."},
		"nearly all are lost": {func(p *status.Pipeline) {
			only(p, engine.Counts{Bad: 998, Aggregated: 2})
			p.Losses = []status.Loss{{Records: 998, What: "records cannot be read", Last: now}}
		}, 0, Trend{}, Waits, "99\u202f% of the records are missing from the results. Records cannot be read."},
		"all are lost since a minute": {func(p *status.Pipeline) {
			p.Losses = []status.Loss{{Records: 2, What: "records cannot be read", Last: now}}
		}, 0, Trend{Recent: engine.Outcomes{Bad: 2}}, Waits, "100\u202f% of the recent records are missing from the results. Records cannot be read."},
		"a graver loss is not the last": {func(p *status.Pipeline) {
			p.Losses = []status.Loss{{Records: 1, What: "records are late", Last: now}, {Records: 50, What: "records cannot be read", Last: ago(time.Second)}}
		}, 0, Trend{}, Waits, "25\u202f% of the records are missing from the results. Records cannot be read."},
		"a partition was idle": {func(p *status.Pipeline) {
			p.Losses = []status.Loss{{Records: 50, What: "records were late", Advice: "Repair them.", Last: now, Repair: &status.Repair{Command: "aggrun backfill"}}}
		}, 0, Trend{}, Waits, "25\u202f% of the records are missing from the results. Records were late. Repair them: `aggrun backfill`"},
		"all are filtered": {func(p *status.Pipeline) { only(p, engine.Counts{Filtered: 9, Other: 1}) }, 0, Trend{}, Loses,
			"No results: every record so far was filtered out. Check the condition in source.where, unless it is meant to match rare records. Records that have null at source.within are filtered out too."},
		"all are filtered since a minute": {func(*status.Pipeline) {}, 0, Trend{Recent: engine.Outcomes{Filtered: 9}}, Well,
			"No results: every record in the last minute was filtered out. Check the condition in source.where, unless it is meant to match rare records. Records that have null at source.within are filtered out too."},
		"all are tombstones": {func(p *status.Pipeline) { only(p, engine.Counts{Other: 3, Tombstones: 3}) }, 0, Trend{}, Loses,
			"No results: every record so far was a deletion or a tombstone"},
		"the first whole window is to come": {func(p *status.Pipeline) { only(p, engine.Counts{Filtered: 9, Skipped: 1}) }, 0, Trend{}, Well, "Keeping up"},
		"it has read little so far": {func(p *status.Pipeline) {
			p.Worker.Shards[0].Watermark = stream.None
		}, 0, Trend{Lag: 324e3, Rate: 10, Gain: math.NaN()}, Waits, "Catching up: 324\u202fk records to go"},
		"that is long ago": {func(p *status.Pipeline) { p.Losses = []status.Loss{{Records: 50, What: "x", Last: ago(time.Hour)}} }, 0, Trend{}, Well, "Keeping up"},
		"others work":      {func(p *status.Pipeline) { p.State, p.Worker.Shards = status.StandingBy, nil }, 0, Trend{}, Away, "Standing by: all partitions are assigned to other workers. This worker takes over within seconds if one of them fails."},
		"nothing to read":  {func(p *status.Pipeline) { p.Worker.Shards = nil }, 0, Trend{}, Begins, "Waiting for records. Matching topics are picked up automatically when they are created."},
	} {
		p := healthy()
		c.change(&p)
		for i := range p.Worker.Shards {
			p.Worker.Shards[i].Idle = int64(c.idle)
		}
		got := Judge(&p, c.trend, now)
		if got.Grade != c.grade || got.String() != c.want {
			t.Errorf("%s: %v: %s\nwant %v: %s", name, got.Grade, got, c.grade, c.want)
		}
	}
}

// The waits of a spec without grace and idle raise no alarm, and the verdict says when they end.
func TestDefaultWaitIsCalm(t *testing.T) {
	const earlier = ", because windows wait for delayed records after their end. A shorter `window.grace` and `idle` make it earlier."
	type shard = engine.ShardStatus
	paused := func(s *shard) {
		s.Partitions[0].Paused = true
		s.Partitions[0].End = stream.End{Stable: 9e6, High: 9e6}
	}
	begins := func(p *status.Pipeline, s *shard) {
		p.Results = 0
		s.Due = now.Add(25 * time.Second).UnixNano()
	}
	// Partition 0 has a backlog of a day, and partition 1 has been waited for since 80 s ago.
	backlog := func(s *shard, watermark int64) {
		paused(s)
		s.Watermark = watermark
		s.Due = ago(24 * time.Hour).UnixNano()
		s.Partitions[0].Watermark = ago(23 * time.Hour).UnixNano()
		s.Partitions[1].Watermark = watermark
		s.Partitions[1].Active = ago(80 * time.Second).UnixNano()
	}
	secondStage := func(p *status.Pipeline, s *shard, overdue time.Duration) {
		quiet(p, overdue)
		s.Grace = int64(time.Second)
		s.Idle = int64(10 * time.Second)
		s.Due = ago(overdue).UnixNano()
		s.Partitions[1].Follows = true
	}
	slowClock := func(p *status.Pipeline, s *shard, by time.Duration) {
		quiet(p, by)
		s.Partitions[1].Active = now.UnixNano()
		s.Partitions[1].Delay = int64(by)
	}
	for name, c := range map[string]struct {
		change func(p *status.Pipeline, s *shard)
		grade  Grade
		want   string
	}{
		"the first window waits": {begins, Well, "Keeping up. This worker's first result is due in about 25 s" + earlier},
		"a partition is empty at the start": {func(p *status.Pipeline, s *shard) {
			begins(p, s)
			s.Watermark = stream.None
			s.Partitions[1].Watermark = stream.None
			s.Partitions[1].Active = ago(5 * time.Second).UnixNano()
		}, Begins, "Waiting for the first records of dome, partition 1. This worker's first result is due in about 1 min 55 s" + earlier},
		"the topic falls silent at the start": {func(p *status.Pipeline, s *shard) {
			begins(p, s)
			for i := range s.Partitions {
				s.Partitions[i].Active = ago(20 * time.Second).UnixNano()
				s.Partitions[i].Largest = ago(20 * time.Second).UnixNano()
			}
		}, Well, "No new records. This worker's first result is due in about 1 min 55 s" + earlier},
		"a partition pauses": {func(p *status.Pipeline, _ *shard) { quiet(p, 90*time.Second) }, Well,
			"Waiting for dome, partition 1: no records for 1 min 30 s. Windows wait for another 30 s, and are then written with the records that have arrived."},
		"the others are not read meanwhile": {func(p *status.Pipeline, s *shard) {
			quiet(p, 90*time.Second)
			paused(s)
		}, Well, "Waiting for dome, partition 1: no records for 1 min 30 s. Windows wait for another 30 s, and are then written with the records that have arrived."},
		"a backlog waits for an empty partition": {func(_ *status.Pipeline, s *shard) { backlog(s, stream.None) }, Begins,
			"Waiting for the first records of dome, partition 1. Windows wait for another 40 s, and are then written with the records that have arrived."},
		"a backlog waits for a quiet partition": {func(_ *status.Pipeline, s *shard) { backlog(s, ago(24*time.Hour).UnixNano()) }, Well,
			"Waiting for dome, partition 1: no records for 1 d. Windows wait for another 40 s, and are then written with the records that have arrived."},
		"a clock is a little slow": {func(p *status.Pipeline, s *shard) { slowClock(p, s, 37*time.Second) }, Well,
			"Waiting for dome, partition 1: the last record is 37 s old"},
		"the first stage waits": {func(p *status.Pipeline, s *shard) { secondStage(p, s, 210*time.Second) }, Well,
			"Waiting for dome, partition 1: no records for 3 min 30 s. Windows wait until the first stage has written its results."},

		"a clock is very slow": {func(p *status.Pipeline, s *shard) { slowClock(p, s, time.Hour) }, Waits,
			"Waiting for dome, partition 1: the last record is 1 h old"},
		"the wait should have ended": {func(p *status.Pipeline, _ *shard) { quiet(p, 3*time.Minute) }, Waits,
			"Waiting for dome, partition 1: no records for 3 min. Windows wait for another 0 s, and are then written with the records that have arrived."},
		"the first stage is stuck": {func(p *status.Pipeline, s *shard) { secondStage(p, s, 10*time.Minute) }, Waits,
			"Waiting for dome, partition 1: no records for 10 min. Windows wait until the first stage has written its results."},
		"a pause hides no loss": {func(p *status.Pipeline, _ *shard) {
			quiet(p, 90*time.Second)
			p.Losses = []status.Loss{{Records: 50, What: "records cannot be read", Last: now}}
		}, Waits, "25 % of the records are missing from the results. Records cannot be read."},
	} {
		p := healthy()
		s := &p.Worker.Shards[0]
		s.Grace = int64(30 * time.Second)
		s.Idle = int64(2 * time.Minute)
		s.BehindClock = s.Idle - s.Grace
		s.Due = ago(time.Second).UnixNano()
		c.change(&p, s)
		p.Progress = status.Follow(nil, p.Worker, p.Logs)
		got := Judge(&p, Trend{Lag: Lag(&p)}, now)
		if text := strings.ReplaceAll(got.String(), thin, " "); got.Grade != c.grade || text != c.want {
			t.Errorf("%s: %v: %s\nwant %v: %s", name, got.Grade, text, c.grade, c.want)
		}
		if state := stateOf(&p, s, now.Add(2*time.Minute)); state != stateOK {
			t.Errorf("%s: the shard becomes %s", name, state)
		}
	}
}

// Whatever makes a pipeline not ready is also the verdict.
func TestVerdictFollowsReadiness(t *testing.T) {
	for name, c := range healths {
		p := healthy()
		c.change(&p)
		if got := Judge(&p, Trend{}, now); (c.ready != "") != (got.Grade <= Begins && !strings.HasPrefix(got.Text, "Restoring") || p.State == status.Ended) {
			t.Errorf("%s: %v: %s; /readyz says %q", name, got.Grade, got, c.ready)
		}
	}
}

func TestHistory(t *testing.T) {
	var h History
	p := healthy()
	at := p.Told
	for i := range 100 {
		p.Counts = map[stream.Partition]engine.Counts{{Topic: "dome"}: {Aggregated: int64(1000 * i)}}
		p.Worker.Shards[0].Partitions[0].End.Stable = 100 + int64(50*(100-i))
		h.sample([]status.Pipeline{p}, at)
		at = at.Add(sampleEvery)
	}
	got := h.Of(&p, at)
	if len(got.Past) != samples-1 || got.Past[0] != 200 || got.Rate != 0 || got.Lag != 50 || got.Recent.Aggregated != 11000 {
		t.Errorf("%d samples, %+v", len(got.Past), got)
	}
	if got.Gain <= 0 || got.Gain > 10 {
		t.Errorf("the lag shrinks by %v a second, want up to 10", got.Gain)
	}
	p.Worker.Shards[0].Partitions = p.Worker.Shards[0].Partitions[:1]
	if got := h.Of(&p, at); !math.IsNaN(got.Gain) {
		t.Errorf("after another assignment the lag shrinks by %v a second, want NaN", got.Gain)
	}
	if got := h.Of(&status.Pipeline{Name: "other"}, at); got.Rate != 0 || got.Past != nil {
		t.Errorf("a pipeline without samples has %+v", got)
	}
}

// A steady pipeline has a steady rate, even if some samples have seen no commit.
func TestHistoryBetweenCommits(t *testing.T) {
	var h History
	p := healthy()
	q := &p.Worker.Shards[0].Partitions[0]
	for second := int64(0); second <= 60; second += 5 {
		q.Applied, q.Committed = 100*second, 100*(second-second%7)
		only(&p, engine.Counts{Aggregated: q.Committed})
		h.sample([]status.Pipeline{p}, now.Add(time.Duration(second)*time.Second))
	}
	got := h.Of(&p, now.Add(time.Minute))
	if got.Rate != 100 || slices.Min(got.Past) != 100 || slices.Max(got.Past) != 100 {
		t.Errorf("got the rates %v and %v, want 100", got.Rate, got.Past)
	}
}

func TestWords(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{words.Number(0), "0"}, {words.Number(-1234567), "-1,234,567"}, {words.Number(999), "999"},
		{Short(9871), "9,871"}, {Short(98712), "98.7 k"}, {Short(999999), "1.00 M"}, {Short(4561234), "4.56 M"}, {Short(-20000), "\u221220.0 k"},
		{Span(200 * time.Millisecond), "0.2 s"}, {Span(42 * time.Second), "42 s"}, {Span(371 * time.Second), "6 min 11 s"},
		{Span(133 * time.Minute), "2 h 13 min"}, {Span(49 * time.Hour), "2 d 1 h"}, {Span(-time.Second), "0 s"}, {Seconds(1400 * time.Millisecond), "1 s"},
	} {
		if got := strings.ReplaceAll(c.got, thin, " "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
