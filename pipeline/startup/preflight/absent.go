package preflight

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// This file decides how much it matters that recent records lack a field. Many fields are optional or rare, or belong to one
// of several kinds of records, so that alone is only a note. It is a warning if something else speaks against the name,
// above all that the records have a similar one, or that an expression reads it and the larger sample of aggrun plan lacks it.

// mayBeRare ends the note about a field that is merely absent.
const mayBeRare = "That is normal for an optional or rare field, but otherwise check the name."

// reportMisfits reports the errors of comparing the spec with some records or schemas, which what names. isExpected says
// whether they should have a field even if they have no similar one, and wasSeen whether earlier ones had it.
func (c *check) reportMisfits(what string, err error, schemas [][]planner.Schema, isExpected, wasSeen func(planner.Absence) bool) {
	err = c.withoutUnwritten(err)
	if len(planner.SpecErrors(err)) == 0 {
		c.warnOfMisfit(what, err)
		return
	}
	absences := c.plan.Absences(bySource(schemas))
	for i, a := range absences {
		if a.Similar != a.SimilarIfUnseen && !wasSeen(a) {
			absences[i].Similar = a.SimilarIfUnseen
		}
	}
	var similar, rare, others spec.Errors
	for _, e := range planner.SpecErrors(err) {
		// With several sources, the name is absent from each of them.
		causes := slices.DeleteFunc(slices.Clone(absences), func(a planner.Absence) bool { return !a.Explains(e) })
		renamed := slices.IndexFunc(causes, func(a planner.Absence) bool { return a.Similar != "" })
		switch {
		case len(causes) > 0 && causes[0].Path == spec.OwnTime: // A line without a time has that of its Kafka record.
		case renamed >= 0:
			similar = append(similar, causes[renamed].Suggesting(e))
		case len(causes) == 0 || slices.ContainsFunc(causes, func(a planner.Absence) bool { return a.Mistaken || isExpected(a) }):
			others = append(others, e)
		default:
			rare = append(rare, e)
		}
	}
	if err := similar.Err(); err != nil {
		f := finding.New(finding.FieldNotSeen, "%s do not match the spec", what).
			Titled("Recent records have a similar name in place of a field")
		f.AlwaysNews = true // A producer can rename a field at any time.
		c.warnAtEach(f.With("missing", err), err, "Check the spelling, and whether the producer has renamed the field.")
	}
	c.warnOfMisfit(what, others.Err())
	if err := rare.Err(); err != nil {
		f := finding.New(finding.FieldNotSeen, "%s lack a field", what).Titled("A field may be optional or rare")
		f.Severity = finding.Note
		c.warnAtEach(f.With("missing", err), err, mayBeRare)
	}
}

// expectsKey returns a test for the absence of a field that identifies groups, series, duplicates or the rows of a table.
// Such a field is seldom optional, and without it all records fall together. Records that where leaves out do not need it.
func (c *check) expectsKey(ctx context.Context) func(planner.Absence) bool {
	return func(a planner.Absence) bool { return a.IsKey && c.acceptsRecent(ctx, a.Source) }
}

// acceptsRecent reports whether where accepts one of the last records of a source.
func (c *check) acceptsRecent(ctx context.Context, source int) bool {
	s := c.plan.Sources[source]
	if s.Where == nil {
		return true
	}
	deriver := s.NewDeriver()
	all := c.report.Topics.where(func(a *Topic) bool { return a.Source == source })
	for _, a := range all {
		decoder := c.decoder(a)
		for _, rec := range all.sampleOf(a) {
			b, ok := cluster.DecodeOne(ctx, decoder, rec)
			if !ok || len(b.Offsets) == 0 {
				continue
			}
			deriver.Derive(&b)
			if slices.Contains(deriver.Pass(), 1) {
				return true
			}
		}
	}
	return false
}

// addRareSamples looks among the earlier records, which only aggrun plan has read, for the fields that the last ones lack.
func (c *check) addRareSamples() {
	for _, absent := range c.plan.Absences(bySource(c.samples)) {
		if sample, ok := c.findSample(absent); ok {
			c.samples[absent.Source] = append(c.samples[absent.Source], sample)
		}
	}
}

// wasInEarlierRecord reports whether one of the records that only aggrun plan has read has an absent field.
func (c *check) wasInEarlierRecord(absent planner.Absence) bool {
	absent.Similar = ""
	_, ok := c.findSample(absent)
	return ok
}

// findSample returns a record that has an absent field. If the last records have a similar name, the record needs both
// names, because otherwise it may be from before the field was renamed.
func (c *check) findSample(absent planner.Absence) (sample records.Sample, ok bool) {
	const mostTried = 50 // Taking a record apart is slow.
	name, _, _ := strings.Cut(absent.Path[strings.LastIndexByte(absent.Path, '.')+1:], "[")
	key := []byte(name + `"`)
	tried := 0
	for _, a := range c.report.Topics.where(func(a *Topic) bool { return a.Source == absent.Source && a.Tail != nil }) {
		for _, rec := range slices.Backward(a.Tail.Records) {
			shown := formats.AsJSON(*c.source(a), rec.Value)
			if tried == mostTried {
				return sample, false
			}
			if !bytes.Contains(shown, key) {
				continue
			}
			tried++
			samples, _ := records.SamplesOf(shown, c.source(a).Within) // sampleJSON has warned of the error.
			for _, s := range samples {
				if hasField(s, absent.Path) && (absent.Similar == "" || hasField(s, absent.Similar)) {
					return s, true
				}
			}
		}
	}
	return sample, false
}

func hasField(s planner.Schema, path string) bool {
	_, _, ok := s.Describe(path, stream.Key)
	return ok
}
