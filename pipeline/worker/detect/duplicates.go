package detect

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file reports when deduplication (source.unique) may have missed duplicates, or dropped rows that are none.

// Duplicates counts the rows that were too old to be checked.
type Duplicates struct {
	reported int64     // those of the current membership
	episode  int64     // those since the problem appeared
	last     time.Time // when the last ones were reported
}

// Joined notes that a membership begins, whose worker counts from zero.
func (d *Duplicates) Joined() { d.reported = 0 }

// Check returns a finding if the worker has met more rows that it could not check.
func (d *Duplicates) Check(u engine.Unchecked, now time.Time) []finding.Finding {
	if u.Rows <= d.reported {
		return nil
	}
	if now.Sub(d.last) >= problems.Linger {
		d.episode = 0
	}
	d.episode += u.Rows - d.reported
	d.reported = u.Rows
	d.last = now
	_, advice := status.ExplainUnchecked(u)
	return []finding.Finding{finding.Problem(finding.DuplicatesUnchecked,
		"Deduplication could not check %s, most recently in topic %s. Such rows are so far behind the other "+
			"records of their partition that their originals may be forgotten, and are counted even if they are duplicates.",
		words.Plural(d.episode, "row"), u.Topic).On(u.Topic).With("rows", d.episode).Do("%s", advice)}
}

// LostSchema describes earlier records that deduplication could not read again.
func LostSchema(lost engine.LostSchema) finding.Finding {
	return finding.Problem(finding.RepeatsMissed,
		"Deduplication could not reread earlier records from topic %s, because the schema registry does not know schema id %d. "+
			"If these records were counted and are sent again, they will be counted twice.", lost.Partition.Topic, lost.Schema).
		On(lost.Partition.Topic).With("partition", lost.Partition.ID, "offset", lost.Offset).
		Do("Find out why the registry has lost the schema, and check the current windows for duplicates.")
}

// FaultyIDs describes the ids that separate events share, and those that have reached more than one partition.
func FaultyIDs(ids engine.FaultyIDs) (found []finding.Finding) {
	for topic, reused := range ids.Reused {
		found = append(found, finding.Problem(finding.IDReused,
			"Deduplication has dropped at least %s from topic %s that have the same id but different event times, most recently "+
				"at offset %d of partition %d. If these are separate events, the results are too low.",
			words.Plural(reused.Rows, "row"), topic, reused.Offset, reused.Partition.ID).
			On(topic).With("partition", reused.Partition.ID, "offset", reused.Offset).
			Do("%s", finding.FirstStep(finding.IDReused)))
	}
	for topic, stray := range ids.Stray {
		found = append(found, finding.Problem(finding.RepeatsMissed,
			"The record at offset %d of partition %d of topic %s has the same id as one in partition %d. Deduplication works "+
				"only within a partition, so neither is removed.", stray.Offset, stray.Partition.ID, topic, stray.Other).
			On(topic).Titled("Duplicates are reaching other partitions").With("partition", stray.Partition.ID, "offset", stray.Offset).
			Do("Make the producer give a record and its retries the same key. If these are separate events, add a field "+
				"that tells them apart to source.unique, such as $partition if each partition counts its own ids."))
	}
	return found
}
