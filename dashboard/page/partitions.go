package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Parts are the partitions that this process has, the worst first.
type Parts struct {
	Search Search
	Count  string
	Rows   []Part
	Pager  Pager
}

// Part is a partition in a line.
type Part struct {
	Topic, Href string
	ID          int32
	State       string
	Look        bool
	Behind      string
	Lag, Offset string
	Problem     string          // the title of its worst problem, if any
	Grade       dashboard.Grade // of that problem
	Again       bool            // the row above has the same problem, so its title is not repeated
}

const partRows = 10

// placed is a partition with what it is sorted by.
type placed struct {
	*engine.PartitionStatus
	shard *engine.ShardStatus
	state partState
	rank  int // see ranking
}

// partState is how a partition stands, the worst first.
type partState int

const (
	silentWaited partState = iota
	slowWaited
	paused
	blocked
	replaying
	catchingUp
	spanAwaited
	silent
	ahead
	quiet
	upToDate
)

func (s partState) String() string {
	return [...]string{
		"no new records, delaying windows", "slowest, delaying windows", "paused after an error", "blocked by its sink",
		"restoring open windows", "catching up", "waiting for spans", "idle", "paused until the others catch up", "no new records", "up to date",
	}[s]
}

func (s *standing) parts(q url.Values, now time.Time) Parts {
	p := Parts{Search: searchFor(q, "q", "Find a topic", "pipeline", "field", "series", "size", "find")}
	health := s.ranking()
	var rows []placed
	n, text := 0, strings.ToLower(strings.TrimSpace(q.Get("q")))
	for i := range s.Worker.Shards {
		shard := &s.Worker.Shards[i]
		slow := dashboard.WaitedFor(shard)
		delays := s.delayed && !dashboard.Quiet(s.Pipeline, shard)
		n += len(shard.Partitions)
		for j := range shard.Partitions {
			if of := &shard.Partitions[j]; strings.Contains(strings.ToLower(of.Topic), text) {
				state := s.stateOf(shard, of, of == slow, now)
				if state == silentWaited && !delays {
					state = quiet
				}
				rows = append(rows, placed{of, shard, state, s.rankOf(of, health.ofSource(shard, of.Topic))})
			}
		}
	}
	p.Count = many(n, "partition")
	slices.SortFunc(rows, func(a, b placed) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.state, b.state), strings.Compare(a.Topic, b.Topic), cmp.Compare(a.ID, b.ID))
	})
	rows, p.Pager = cut(rows, partRows, "page", q)
	for i, r := range rows {
		row := s.partOf(r, q, now)
		row.Again = i > 0 && rows[i-1].rank == r.rank
		p.Rows = append(p.Rows, row)
	}
	return p
}

// topicPrefix returns the common prefix of the topics that this worker reads. A single topic keeps its full name.
func (s *standing) topicPrefix() string {
	var topics []string
	for i := range s.Worker.Shards {
		shard := &s.Worker.Shards[i]
		for j := range shard.Partitions {
			topics = append(topics, shard.Partitions[j].Topic)
		}
	}
	topics = slices.Compact(topics)
	if len(topics) < 2 {
		return ""
	}
	return commonPrefix(topics)
}

// rankOf narrows the rank of a topic to one of its partitions, so that the siblings of a stopped partition are not
// said to have stopped as well.
func (s *standing) rankOf(q *engine.PartitionStatus, ofTopic int) int {
	receives := !q.Idle && s.Worker.Now-q.Active < int64(dashboard.BehindAfter)
	for rank := ofTopic; rank < len(s.Problems); rank++ {
		p := &s.Problems[rank]
		_, named := slices.BinarySearch(p.Topics, q.Topic)
		spared := p.Code == finding.PartitionStopped && receives
		if (named || rank == ofTopic) && !spared {
			return rank
		}
	}
	return len(s.Problems)
}

func (s *standing) stateOf(shard *engine.ShardStatus, q *engine.PartitionStatus, slowest bool, now time.Time) partState {
	late := s.behind(q.Watermark, now) > dashboard.BehindAfter
	reads := s.lagOf(q) > 0 && late
	switch {
	case shard.Hold.IsPaused():
		return paused
	case shard.Hold.Reason != "":
		return blocked
	case q.Applied < q.Committed:
		return replaying
	case q.Waits:
		return spanAwaited
	case q.Idle:
		return silent
	case late && !reads:
		return silentWaited
	case slowest && late:
		return slowWaited
	case q.Paused:
		return ahead
	case reads:
		return catchingUp
	}
	return upToDate
}

func (s *standing) partOf(r placed, q url.Values, now time.Time) Part {
	p := Part{
		Topic: r.Topic, ID: r.ID, State: r.state.String(), Look: r.state <= blocked && s.delayed,
		Behind: age(s.behind(r.Largest, now)),
		Lag:    dashboard.Short(float64(s.lagOf(r.PartitionStatus))), Offset: "none yet",
	}
	if r.rank < len(s.Problems) {
		p.Problem = s.Problems[r.rank].Title
		p.Grade = gradeOf(s.Problems[r.rank].Severity)
		if r.state == upToDate {
			p.State = "" // It would seem to contradict the problem.
		}
	}
	if len(s.Plan.Spec.GroupBy) == 0 {
		p.Href = link(q, "series", idOf(results.Series{Sink: r.shard.Sink, Key: r.Topic}), "find", "")
	}
	if r.Committed != stream.None {
		p.Offset = words.Number(r.Committed)
	}
	return p
}
