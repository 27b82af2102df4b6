package audit

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/internal/command/published"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/export/table"
	"github.com/aggrun/aggrun/pipeline/internal/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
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
		c.mayHaveExpired, c.isOld = s.mayHaveExpired(c)
	}
	if c.mayHaveExpired {
		c.stored = nil
		c.inKafka = nil
	}
	return nil
}

// mayHaveExpired reports whether Kafka may have deleted the latest version of a result that the updates topic lacks.
func (s *size) mayHaveExpired(c *comparison) (may, isOld bool) {
	if c.versions.InSink == nil {
		may, isOld = s.dry.MayHaveExpired(c.Sink, c.Result)
	}
	if !may && s.plan.Spec.Updates.Revise > 0 {
		may, isOld = s.dry.MayHaveExpired(c.sink.target.Updates, c.Result)
	}
	return may, isOld
}

// compareRecords sets c.inKafka and c.gained.
func (s *size) compareRecords(ctx context.Context, c *comparison) error {
	if !resultvalues.HaveSameBytes(ctx, c.Record, s.ofComputed, c.stored, s.ofStored) {
		computed, err := fieldsOf(ctx, s.ofComputed, &c.sink.target, c.Record)
		if err != nil {
			return err
		}
		stored, err := fieldsOf(ctx, s.ofStored, &c.sink.target, c.stored)
		if err != nil {
			return err
		}
		s.compareFields(c, computed, stored)
	}
	if s.differInWarnings(c.Warnings, cluster.WarningsOf(c.stored)) {
		c.inKafka = append(c.inKafka, auditapi.WarningsField)
	}
	return nil
}

func (s *size) compareFields(c *comparison, computed, stored []resultvalues.Field) {
	differing, onlyComputed, onlyStored := differences(s.plan.Plan, computed, stored)
	c.inKafka = differing
	// Line protocol leaves out nulls, so there a missing field may as well be one that had no value.
	if _, format := records.PlainResult(c.stored); format == spec.FormatInflux {
		c.inKafka = append(c.inKafka, onlyComputed...)
	} else {
		c.gained = onlyComputed
	}
	for _, name := range onlyStored {
		if _, isOfSpec := c.sink.target.Layout.ColumnOf(name); isOfSpec {
			c.inKafka = append(c.inKafka, name)
		} else {
			s.dropped[name] = true
		}
	}
}

// differences returns the names of the fields that differ between two results of a plan, and of those that only one has.
func differences(plan *planner.Plan, a, b []resultvalues.Field) (differing, onlyInA, onlyInB []string) {
	// Most results have their fields in the same order, and need no map.
	for len(a) > 0 && len(b) > 0 && a[0].Name == b[0].Name && resultvalues.Equal(a[0].Value, b[0].Value) {
		a = a[1:]
		b = b[1:]
	}
	unmatched := make(map[string]resultvalues.Field, len(b))
	for _, f := range b {
		unmatched[f.Name] = f
	}
	for _, f := range a {
		other, isInB := unmatched[f.Name]
		delete(unmatched, f.Name)
		switch {
		case resultvalues.Equal(f.Value, other.Value), resultvalues.IsBlank(plan, f) && resultvalues.IsBlank(plan, other):
		case isInB:
			differing = append(differing, f.Name)
		default:
			onlyInA = append(onlyInA, f.Name)
		}
	}
	for _, f := range b {
		if _, isUnmatched := unmatched[f.Name]; isUnmatched && !resultvalues.IsBlank(plan, f) {
			onlyInB = append(onlyInB, f.Name)
		}
	}
	return differing, onlyInA, onlyInB
}

// fieldsOf returns the count, the groups and the values of a result, in that order.
func fieldsOf(ctx context.Context, by *resultvalues.Decoder, target *table.Target, r *kgo.Record) ([]resultvalues.Field, error) {
	fields, err := by.Fields(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("the result at offset %d in partition %d of topic %s cannot be read: %w", r.Offset, r.Partition, r.Topic, err)
	}
	return slices.DeleteFunc(fields, func(f resultvalues.Field) bool {
		isStatus := r.Topic != target.Sink && f.Name == stream.StatusField
		return isStatus || target.Layout.DescribesWindow(f.Name, f.IsString)
	}), nil
}

// differInWarnings compares the warnings of a computed result and a stored one, apart from those that the user accepts.
func (s *size) differInWarnings(computed, stored stream.Warnings) bool {
	return backfill.ChangesWarnings(stored&^s.allowed, computed.Shown()&^s.allowed)
}
