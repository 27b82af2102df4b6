package preflight

import (
	"context"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reports the derived fields of plain text that no recent line has, which usually means that a pattern does not
// match. They are judged like the absent fields of plain JSON (absent.go).

// warnOfTextParts warns of a part that the groups depend on. Any other part may be rare, so it gets only a note.
func (c *check) warnOfTextParts(ctx context.Context) {
	for i, source := range c.plan.Spec.Sources {
		if source.Format != spec.FormatText {
			continue
		}
		for _, part := range c.plan.ReadFields(i) {
			if !part.IsTextPart() || part.Optional {
				continue
			}
			line := c.lineWithout(ctx, i, &part)
			if line == nil {
				continue
			}
			example := fmt.Sprintf("%.120q", line.Value)
			position := fmt.Sprintf("that at offset %d of topic %s, partition %d", line.Offset, line.Topic, line.Partition)
			if line.Timestamp.IsZero() {
				position = "those in the file of topic " + line.Topic
			}
			f := finding.New(finding.FieldNotSeen, "Derived field %s has no value in any recent record, such as %s.", part.Name, example)
			f = f.Quoting(example, position)
			if part.IsGroup {
				f.Message += " The records then fall into the same group. Compare the expression with the line."
			} else {
				f.Severity = finding.Note
				f.Message += " That is normal if few lines have it, but otherwise compare the expression with the line."
			}
			c.warn(part.At, f.Titled("An expression finds nothing in recent lines").In("field "+part.Name))
		}
	}
}

// lineWithout returns a recent line that needs a part, if none of those lines has it. Otherwise it returns nil.
func (c *check) lineWithout(ctx context.Context, source int, part *planner.ReadField) (line *kgo.Record) {
	deriver := c.plan.Sources[source].NewDeriver()
	all := c.report.Topics.Usable().where(func(a *Topic) bool { return a.Source == source })
	for _, a := range all {
		decoder := c.decoder(a)
		for _, sampled := range all.sampleOf(a) {
			rec := *sampled
			if rec.Timestamp.IsZero() { // The lines of a file have none, and any leap year will do here.
				rec.Timestamp = time.Date(2000, time.July, 1, 0, 0, 0, 0, time.UTC)
			}
			b, ok := cluster.DecodeOne(ctx, decoder, &rec)
			if !ok || len(b.Offsets) == 0 {
				continue
			}
			deriver.Derive(&b)
			if deriver.HasPart(part, 0) {
				return nil
			}
			if passes := deriver.Pass(); passes == nil || passes[0] == 1 || part.InWhere && !part.IsGroup {
				line = sampled
			}
		}
	}
	return line
}
