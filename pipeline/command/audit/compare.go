package audit

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file compares computed results with their latest versions in Kafka.

// comparison has the three sides of one result. Each may be absent.
type comparison struct {
	backfill.Computed // For a leftover, its Result describes the stored window, and it has no Record.
	sink              *sink
	versions          published.Versions
	stored            *kgo.Record // the latest version in Kafka
	row               *row

	// inKafka has the fields in which stored differs from the source, and inTable those in which the row differs from
	// stored, or from the source if Kafka has no version.
	inKafka, inTable []string
	gained           []string // the fields that stored is too old to have
	hasDropped       bool     // stored has a field that the spec no longer has
	// mayHaveExpired and isOld are as in DryRun.MayHaveExpired. They are set only if stored is nil.
	mayHaveExpired, isOld bool
}

// compareAll judges some computed results. They are taken together because the database converts their values.
func (s *size) compareAll(ctx context.Context, computed []backfill.Computed) error {
	s.comparisons = slices.Grow(s.comparisons[:0], len(computed))[:len(computed)]
	for i := range computed {
		c := &s.comparisons[i]
		*c = comparison{Computed: computed[i], sink: s.sinks[computed[i].Sink]}
		if err := s.compareWithKafka(ctx, c); err != nil {
			return err
		}
		if err := s.compareWithTable(ctx, c); err != nil {
			return err
		}
	}
	if err := s.tables.compareConverted(ctx); err != nil {
		return err
	}
	for i := range s.comparisons {
		if err := s.judge(ctx, &s.comparisons[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *size) compareWithKafka(ctx context.Context, c *comparison) (err error) {
	if c.versions, err = s.kafka.Take(c.Result); err != nil {
		return err
	}
	for _, c.stored = range slices.Backward(c.versions.Latest()) {
		if err := s.compareRecords(ctx, c); err != nil {
			return err
		}
		if len(c.inKafka) > 0 {
			break
		}
	}

	// If the updates topic has lost a revision, the sink's version is outdated by design, and says nothing.
	isWrong := c.stored == nil || len(c.inKafka) > 0
	if isWrong && c.versions.InUpdates == nil {
		c.mayHaveExpired, c.isOld = s.dry.MayHaveExpired(c.Result, c.versions.InSink != nil)
	}
	if c.mayHaveExpired {
		c.stored = nil
		c.inKafka = nil
	}
	return nil
}

// compareRecords sets c.inKafka and c.gained.
func (s *size) compareRecords(ctx context.Context, c *comparison) error {
	found, err := published.Compare(ctx, &c.sink.target, c.Record, s.ofComputed, c.stored, s.ofStored)
	if err != nil {
		return err
	}
	c.inKafka = found.Differing
	c.gained = found.Gained
	s.hasRenamedField = s.hasRenamedField || found.MayBeRenamed
	c.hasDropped = len(found.Dropped) > 0
	for _, name := range found.Dropped {
		s.dropped[name] = true
	}
	s.acceptOptionalWarnings(c, cluster.WarningsOf(c.stored))
	if s.differInWarnings(c.Warnings, cluster.WarningsOf(c.stored)) {
		c.inKafka = append(c.inKafka, WarningsField)
	}
	return nil
}

// acceptOptionalWarnings gives a computed result those warnings of a stored one that it may have or lack.
func (s *size) acceptOptionalWarnings(c *comparison, stored stream.Warnings) {
	if missing := stored &^ c.Warnings; missing != 0 {
		optional := missing & s.dry.OptionalWarnings(c.Result)
		c.Warnings |= optional
		s.hasOptionalWarnings = s.hasOptionalWarnings || optional != 0
	}
}

// differInWarnings compares the warnings of a computed result and a stored one, apart from those that the user accepts.
func (s *size) differInWarnings(computed, stored stream.Warnings) bool {
	return decision.ChangesWarnings(stored&^s.allowed, computed.Shown()&^s.allowed)
}
