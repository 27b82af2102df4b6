package backfill

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds which results of the windows the sinks have, and who wrote them.

// resultID is a stream.ResultID in 16 bytes, since a backfill holds millions.
type resultID struct {
	closesMillis int64
	hash         uint64 // only results that close together can collide
}

var idSeed = maphash.MakeSeed()

func compactID(id stream.ResultID) resultID {
	return resultID{id.Closes, maphash.Comparable(idSeed, id)}
}

// idOf ignores the key of a result without a group: a former name of the pipeline has another one.
//
// It ignores the length too, unless results are to be replaced. Where the sink has a session that began later, or
// a window of another size, there is no gap, and a second result would repeat its records. Only spans that
// overlap may share their end.
func (j *Job) idOf(id stream.ResultID) resultID {
	if len(j.Plan.Spec.Keys()) == 0 {
		id.Key = ""
	}
	if spans := j.Plan.Spec.Window.Spans; j.request.Mode != Overwrite && (spans == nil || !spans.Overlap) {
		id.Length = 0
	}
	return compactID(id)
}

// provenance says what a backfill has made a result of. Logs only grow, so results with the same mark are equal.
// Those of workers have only a count.
type provenance struct {
	specVersion, changes uint32
	count                int64
}

// provenanceFor returns the mark that a result is written with.
func (j *Job) provenanceFor(r *stream.Result) provenance {
	m := provenance{specVersion: j.specVersion, changes: uint32(j.replacedRecordsIn(r)), count: r.Count}
	if planner.Open(j.Plan).Carries {
		m.changes += hashOfValues(r)
	}
	return m
}

// covers reports whether a result with this mark has all that one with the other has. It has more records
// if the other's scan was cut short.
func (m provenance) covers(other provenance) bool {
	return m.specVersion == other.specVersion && m.changes == other.changes && m.count >= other.count
}

// Mark implements member.Backfill.
func (j *Job) Mark(r *stream.Result) kgo.RecordHeader {
	m := j.provenanceFor(r)
	value := fmt.Appendf(nil, "%08x/%d", m.specVersion, r.Count)
	if m.changes > 0 {
		value = fmt.Appendf(value, "/%d", m.changes)
	}
	return kgo.RecordHeader{Key: records.HeaderBackfill, Value: value}
}

func provenanceOfRecord(r *kgo.Record) provenance {
	version, rest, found := strings.Cut(string(records.BackfillMark(r)), "/")
	if !found {
		return provenance{count: cluster.CountOf(r)}
	}
	count, revisions, _ := strings.Cut(rest, "/")
	v, _ := strconv.ParseUint(version, 16, 32) // then it is no mark of this version
	n, _ := strconv.ParseInt(count, 10, 64)
	k, _ := strconv.ParseUint(revisions, 10, 32) // 0 if there are none
	return provenance{specVersion: uint32(v), changes: uint32(k), count: n}
}

// Sinks returns the topics that results go to.
func (j *Job) Sinks() (sinks []string) {
	for _, shared := range j.Topics.BySink() {
		sinks = append(sinks, shared[0].Sink)
	}
	return sinks
}

// writerSampleOffsets is how many offsets at the end of a partition show who writes it.
const writerSampleOffsets = 100

// checkElsewhere refuses the live sink of a pipeline that the specs do not have. What a trial writes
// there cannot be taken back.
func (j *Job) checkElsewhere(ctx context.Context) error {
	if j.request.Mode != Elsewhere {
		return nil
	}
	bounds, err := j.Cluster.StableBounds(ctx, j.Sinks(), cluster.SinkLimit, j.Log)
	if err != nil {
		return err
	}
	last := cluster.LastOf(bounds, func(string) int64 { return writerSampleOffsets })
	return j.readRanges(ctx, "", last, func(r *kgo.Record) error {
		if writer := cluster.WriterOf(r); writer != "" && writer != j.Plan.Spec.Identity() && records.BackfillMark(r) == nil {
			return stream.Stopf("%s is the sink of pipeline %q: give another --sink. To share it, make it the sink.topic of the spec, and give --only-missing instead", r.Topic, writer)
		}
		return nil
	})
}

// readSinks returns the marks of the last results that the sinks have of the windows.
func (j *Job) readSinks(ctx context.Context) (map[resultID]provenance, error) {
	spans := j.windowsBySink()
	unread, err := j.offsetsOfResults(ctx, spans)
	if err != nil {
		return nil, err
	}
	present, judge := map[resultID]provenance{}, preflight.NewJudge(j.Plan, j.Cluster, j.Schemas, j.Known, j.Topics)
	return present, j.readRanges(ctx, stepSink, unread, func(r *kgo.Record) error {
		s := spans[r.Topic]
		if end, told := records.WindowEnd(r, cluster.WriterOf(r)); told && !s.hasWindowEnd(end) || len(r.Value) == 0 {
			return nil
		}
		if j.request.Mode == revising && cluster.WriterOf(r) != j.Plan.Spec.Identity() {
			return nil
		}
		end, err := judge(ctx, r)
		if err != nil || !s.hasWindowEnd(end) {
			return err
		}
		m := provenanceOfRecord(r)
		if j.request.Mode == Elsewhere && m.specVersion != j.specVersion {
			return stream.Stopf("%s has results of these windows already, from a worker or from another version of the spec: give another --sink, or delete the topic. "+
				"To repair the sink of the spec, give --only-missing or --overwrite instead", r.Topic)
		}
		_, size := cluster.WindowOf(r)
		present[j.idOf(stream.NewResultID(r.Topic, string(r.Key), end, size))] = m
		return nil
	})
}

// windowsBySink returns the windows of the sinks that have some.
func (j *Job) windowsBySink() map[string]*windowRange {
	spans := map[string]*windowRange{}
	for id, l := range j.partitions {
		sink := j.Plan.Sink(id.Topic)
		switch s := spans[sink]; {
		case l.windows.isEmpty():
		case s == nil:
			spans[sink] = &windowRange{startTime: l.windows.startTime, writeAfter: l.windows.writeAfter, endTime: l.windows.endTime}
		default:
			*s = windowRange{startTime: min(s.startTime, l.windows.startTime), writeAfter: min(s.writeAfter, l.windows.writeAfter), endTime: max(s.endTime, l.windows.endTime)}
		}
	}
	return spans
}

// offsetsOfResults returns the offsets that may hold results of the windows. No result has a timestamp before
// its window, but an earlier backfill may have written it at any time since.
func (j *Job) offsetsOfResults(ctx context.Context, spans map[string]*windowRange) (cluster.Ranges, error) {
	bounds, err := j.Cluster.StableBounds(ctx, slices.Sorted(maps.Keys(spans)), cluster.SinkLimit, j.Log)
	if err != nil {
		return nil, err
	}
	since := map[stream.Partition]int64{}
	for id := range bounds {
		since[id] = spans[id.Topic].startTime - 1e6
	}
	found, err := j.Cluster.Logs(ctx, cluster.NewClock()).AtTimes(since)
	unread := cluster.Ranges{}
	for id, at := range found {
		if b := bounds[id]; max(at.Offset, b.Start) < b.End.Stable {
			unread[id] = checkpoint.Range{From: max(at.Offset, b.Start), To: b.End.Stable}
		}
	}
	return unread, err
}
