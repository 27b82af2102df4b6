package preflight

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tries source.unique on the last records of topics. Like all estimates, it only warns, and ignores errors.

// checkUnique warns of repeats that unique would not find, and says how much it has to remember.
func (c *check) checkUnique(ctx context.Context, all Topics) {
	plan := c.plan
	all = all.where(func(a *Topic) bool { return plan.Sources[a.Source].Unique.Enabled() })
	if len(all) == 0 {
		return
	}
	c.readTails(ctx, all)
	logs, remembered := c.cluster.Logs(ctx, cluster.NewClock()), 0.0
	for _, a := range all {
		s := c.sampleIdentities(ctx, a)
		c.warnOfIdentities(a, s)
		if s.identified > 0 {
			remembered += float64(s.identified) / float64(len(a.Tail.Records)) * recordsWithin(a, plan.UniqueOf(a.Name).Within, logs)
		}
	}
	c.tellRemembered(int64(remembered), c.source(all[0]).Path+".unique")
}

// identitySample is what the last records of a topic show.
type identitySample struct {
	passing, identified int    // rows
	spread              string // two records in different partitions with one identity; "" if there are none
}

func (c *check) sampleIdentities(ctx context.Context, a *Topic) (s identitySample) {
	type place struct {
		record *kgo.Record
		at     int64
	}
	source, decoder, seen := c.plan.Sources[a.Source], c.decoder(a), map[unique.ID]place{}
	deriver := source.NewDeriver()
	for _, rec := range a.Tail.Records {
		b, ok := cluster.DecodeOne(ctx, decoder, rec)
		if !ok || len(b.Offsets) == 0 {
			continue
		}
		deriver.Derive(&b)
		passes := deriver.Pass()
		for row, at := range b.Times {
			if passes != nil && passes[row] != 1 {
				continue
			}
			s.passing++
			id, ok := deriver.Identity(&b, row)
			if !ok {
				continue
			}
			if first, known := seen[id]; known && first.record.Partition != rec.Partition && source.Unique.Before(max(at, first.at)) <= min(at, first.at) {
				s.spread = fmt.Sprintf("offset %d of partition %d, and offset %d of partition %d", first.record.Offset, first.record.Partition, rec.Offset, rec.Partition)
			}
			s.identified, seen[id] = s.identified+1, place{rec, at}
		}
	}
	return s
}

func (c *check) warnOfIdentities(a *Topic, s identitySample) {
	const sameKey = "Deduplication works only within a partition, so the producer should give a record and its " +
		"duplicates the same key."
	keyed := slices.ContainsFunc(a.Tail.Records, func(r *kgo.Record) bool { return r.Key != nil })
	switch path := c.source(a).Path + ".unique"; {
	case s.passing == 0:
	case s.identified == 0:
		f := finding.New(finding.RepeatsMissed, "Every recent record from topic %s lacks a field that unique names, "+
			"so no duplicates can be detected. Check the field names in unique.", a.Name)
		c.warn(path, f.On(a.Name).Titled("Records lack the id for deduplication"))
	case s.spread != "":
		f := finding.New(finding.RepeatsMissed, "Recent records from topic %s have the same id in two partitions (%s), "+
			"so both are counted. %s", a.Name, s.spread, sameKey)
		c.warn(path, f.On(a.Name).Titled("Duplicates are in different partitions").With("records", s.spread))
	case !keyed && len(a.Partitions) > 1:
		f := finding.New(finding.RepeatsMissed, "Recent records from topic %s have no keys, so a duplicate may go to "+
			"another partition and be counted again. %s", a.Name, sameKey)
		c.warn(path, f.On(a.Name))
	}
}

// recordsWithin returns how many offsets a topic has got in some time before its last records.
func recordsWithin(a *Topic, within int64, logs cluster.Logs) (n float64) {
	since := map[stream.Partition]int64{}
	for _, rec := range a.Tail.Records {
		since[stream.Partition{Topic: a.Name, ID: rec.Partition}] = max(rec.Timestamp.UnixNano()-within, 0)
	}
	from, _ := logs.AtTimes(since)
	for id, first := range from {
		n += float64(max(0, a.Tail.Bounds[id].End.High-first.Offset))
	}
	return n
}

// tellRemembered says how many identities all partitions have, and warns if one worker could not hold them.
func (c *check) tellRemembered(n int64, path string) {
	const bytesEach = 2 * 32 // tables are half full
	megabytes := megabytesOf(n * bytesEach)
	attrs := []any{"identities", n, "megabytes", megabytes}
	switch most := c.plan.MaxSamples; {
	case n*unique.Values > most:
		f := finding.New(finding.UniqueTooLarge, "At the rate of recent records, deduplication has to keep about %s in "+
			"memory (%d MB). They count as %s, but max_samples allows one worker only %s, so a shard may be paused. "+
			"Raise max_samples, or shorten unique.within.",
			words.Plural(n, "id"), megabytes, words.Plural(n*unique.Values, "sample"), words.Number(most))
		c.warn(path, f.With(attrs...).With("values", n*unique.Values, "max_samples", most))
	case n > 0:
		f := finding.New(finding.UniqueMemory, "Deduplication will keep about %s in memory (%d MB).",
			words.Plural(n, "id"), megabytes)
		c.warn(path, f.With(attrs...))
	}
}
