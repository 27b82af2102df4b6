package status

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file detects a lack of progress. A stuck worker cannot report that it is stuck, so stalls are derived from the
// age of the times in its last snapshot. The health checks and the board of problems both use the result.

const (
	// stallAfter is how long a shard with work to do may make no progress. In a backlog, up to 10 s pass between
	// commits, and a commit takes seconds.
	stallAfter = time.Minute
	// stuckAfter is how long a step may take while it waits for nothing outside. A step applies some thousand records,
	// after a poll of up to a quarter of a second.
	stuckAfter = time.Minute
	// settleAfter is how long a registry may take to come back, a broker to report an end offset, or a worker to resume
	// its shards after it has joined its group, before the wait counts as a problem.
	settleAfter = 10 * time.Second
)

// Stall is something for which a pipeline has been waiting too long.
type Stall struct {
	Code  finding.Code
	Why   string // a clause in lower case, without a full stop
	Since time.Time

	topic, part string // the subject of its finding
}

// WorkerStall reports whether the worker is stuck in a step or in a commit.
func (p *Pipeline) WorkerStall(now time.Time) (Stall, bool) {
	took := now.Sub(p.Begun)
	switch {
	case p.Work == Step && took > stuckAfter:
		return Stall{Code: finding.WorkerHung, Why: "the worker is stuck processing a batch of records", Since: p.Begun}, true
	case (p.Work == Committing || p.Work == Ending) && took > stallAfter:
		const why = "the worker cannot commit or read its offsets, because the brokers or the sink registry are not responding"
		return Stall{Code: finding.CommitStalled, Why: why, Since: p.Begun}, true
	}
	return Stall{}, false
}

// RegistryStalls returns a stall for each registry that the pipeline is waiting for, however briefly.
func (p *Pipeline) RegistryStalls() (found []Stall) {
	for _, r := range p.Registries {
		if !r.Silent.IsZero() {
			why := fmt.Sprintf("the %s schema registry is not responding", r.Name)
			found = append(found, Stall{Code: finding.RegistrySilent, Why: why, Since: r.Silent, part: r.Name + " registry"})
		}
	}
	return found
}

// Stalled reports whether a shard has had something to read or to commit for more than a minute without making
// progress. now is in nanoseconds on the worker's clock.
func (p Progress) Stalled(now int64) bool { return p.Busy && now-p.Since > int64(stallAfter) }

// ShardStall reports whether a shard has stalled. A shard that is blocked by its sink or split between workers waits
// for a known reason, and does not count.
func (p *Pipeline) ShardStall(s *engine.ShardStatus, now time.Time) (Stall, bool) {
	if s.Hold.Reason != "" || s.SplitSince != stream.None {
		return Stall{}, false
	}
	progress := p.Progress[s.Shard]
	if progress.Stalled(p.Clock(now)) {
		return p.standstill(s, progress.Since), true
	}
	// The worker does not ask for end offsets while its sink is blocked, during a commit, or before an idle timeout has
	// run out. The last answer may be old after that, so the brokers first get some time to give a new one.
	hadTimeToAnswer := p.Worker.Now-progress.endOverdueSince > int64(settleAfter)
	if q := overdueEnd(s, p.Worker.Now, stallAfter); q != nil && hadTimeToAnswer {
		why := fmt.Sprintf("the brokers are not reporting the end offset of topic %s, partition %d", q.Topic, q.ID)
		return partitionStall(finding.EndOffsetsUnknown, why, lastNews(q), q.Partition), true
	}
	return Stall{}, false
}

// overdueEnd returns a partition whose end offset the worker asks for, and of which it has had no news for longer than
// age. It returns nil if the shard has none.
func overdueEnd(s *engine.ShardStatus, now int64, age time.Duration) *engine.PartitionStatus {
	if s.Hold.Reason != "" {
		return nil
	}
	for i := range s.Partitions {
		if q := &s.Partitions[i]; q.Asks && now-lastNews(q) > int64(age) {
			return q
		}
	}
	return nil
}

// lastNews returns the clock time at which a partition was last active or its end offset was reported.
func lastNews(q *engine.PartitionStatus) int64 { return max(q.End.Asked, q.Active) }

// standstill explains a shard that has work to do but makes no progress.
func (p *Pipeline) standstill(s *engine.ShardStatus, since int64) Stall {
	lag := int64(0)
	for i := range s.Partitions {
		q := &s.Partitions[i]
		lag += Lag(q, p.Logs)
		atOpenTransaction := q.Stop == stream.None && q.Applied >= q.End.Stable && q.End.High > q.Applied
		if atOpenTransaction {
			why := fmt.Sprintf("a producer has an open transaction at offset %d of topic %s, partition %d, "+
				"and the records after it cannot be read yet", q.End.Stable, q.Topic, q.ID)
			return partitionStall(finding.OpenTransaction, why, since, q.Partition)
		}
	}
	why := fmt.Sprintf("no offsets or windows are advancing for sink topic %s, despite a consumer lag of %s",
		s.Sink, words.Plural(lag, "record"))
	if s.Results+s.Letters > 0 {
		why += fmt.Sprintf(", with about %s and %s still to be written",
			words.Plural(s.Results, "result"), words.Plural(s.Letters, "dead letter"))
	}
	return Stall{Code: finding.ShardStalled, Why: why, Since: time.Unix(0, since), topic: s.Sink}
}

func partitionStall(code finding.Code, why string, since int64, id stream.Partition) Stall {
	return Stall{Code: code, Why: why, Since: time.Unix(0, since), topic: id.Topic, part: fmt.Sprintf("partition %d", id.ID)}
}

var (
	workerStallCodes = []finding.Code{finding.WorkerHung, finding.CommitStalled, finding.RegistrySilent}
	shardStallCodes  = []finding.Code{finding.ShardStalled, finding.OpenTransaction, finding.EndOffsetsUnknown}
)

// ReportStalls puts the current stalls of a pipeline on its board, and clears those that have ended.
func ReportStalls(board *problems.Board, p *Pipeline, now time.Time) {
	found := map[finding.Code][]finding.Finding{}
	for _, s := range p.rootStalls(now) {
		f := finding.Problem(s.Code, "Results have been delayed since %s UTC: %s.", s.Since.UTC().Format(time.DateTime), s.Why)
		found[s.Code] = append(found[s.Code], f.On(s.topic).In(s.part).Do("%s", finding.FirstStep(s.Code)))
	}
	for _, code := range workerStallCodes {
		board.Set(code, found[code]...)
	}
	if p.isSettling(now) {
		return // Rejoining the group must not pass for a repair.
	}
	for _, code := range shardStallCodes {
		board.Set(code, found[code]...)
	}
}

// isSettling reports whether it is too early to tell which shards the worker has, and whether they make progress.
func (p *Pipeline) isSettling(now time.Time) bool {
	hasJoined := p.State == Reading || p.State == StandingBy
	return p.State == Preparing || p.State == Joining || hasJoined && now.Sub(p.Since) <= settleAfter
}

// rootStalls returns the stalls that are not explained by another one. For example, a silent sink registry stalls the
// commit and therefore every shard, but only the registry needs repair.
func (p *Pipeline) rootStalls(now time.Time) (found []Stall) {
	if p.State == Stopped || p.State == Ended || p.State == Finished {
		return nil
	}
	for _, s := range p.RegistryStalls() {
		if now.Sub(s.Since) > settleAfter {
			found = append(found, s)
		}
	}
	if s, ok := p.WorkerStall(now); ok && (len(found) == 0 || s.Code == finding.WorkerHung) {
		found = append(found, s)
	}
	if len(found) > 0 || p.State != Reading || p.isSettling(now) {
		return found
	}
	for i := range p.Worker.Shards {
		if s, ok := p.ShardStall(&p.Worker.Shards[i], now); ok {
			found = append(found, s)
		}
	}
	return found
}
