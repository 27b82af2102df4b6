package preflight

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file warns of sums that count a row of a database again with each update. It looks at the last records,
// so a table that only grows gets no warning. Errors are ignored, since the worker meets them again.

// warnOfChanges warns once for each source.
func (c *check) warnOfChanges(ctx context.Context, all Topics) {
	for source, s := range c.plan.Spec.Sources {
		sum, ok := c.plan.ChangeSum(source)
		if !ok || sum.Chooses && !sum.Subtracts {
			continue
		}
		topics := all.where(func(a *Topic) bool { return a.Source == source })
		c.readTails(ctx, topics)
		i := slices.IndexFunc(topics, func(a *Topic) bool {
			return slices.ContainsFunc(topics.sampleOf(a), func(r *kgo.Record) bool { return countsAgain(sum, c.valueOf(ctx, a, r)) })
		})
		switch {
		case i < 0:
		case sum.Subtracts:
			f := finding.New(finding.ChangesSummed, "The update events in topic %s do not include the previous row "+
				"(before is null), so nothing is subtracted and each update counts its row again. "+
				"In PostgreSQL, set REPLICA IDENTITY FULL on the table.", topics[i].Name)
			c.warn(s.Path, f.On(topics[i].Name).Titled("Update events lack the previous row"))
		default:
			condition := onlyInserts(s.Where, sum.Op)
			f := finding.New(finding.ChangesSummed, "Topic %s holds the change events of a database table, so each update "+
				"counts its row again in %s. To count only inserts, write %s. Alternatively, subtract the value in before "+
				"from the value in after.", topics[i].Name, named("function", sum.Functions), c.set(s.Path+".where", condition))
			f = f.On(topics[i].Name).Keyed(sum.Functions, condition)
			c.warn(s.Path+".where", f.With("functions", sum.Functions, "write", "where: "+condition))
		}
	}
}

// countsAgain reports whether a value is an update whose former row is not subtracted.
func countsAgain(sum planner.ChangeSum, value any) bool {
	return valueAt(value, sum.Envelope+"op") == "u" && (!sum.Subtracts || valueAt(value, sum.Envelope+"before") == nil)
}

func onlyInserts(where, op string) string {
	if where != "" {
		where = "(" + where + ") && "
	}
	return where + op + ` == "c"`
}

func valueAt(value any, path string) any {
	for key := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	return value
}

// valueOf returns a record as plain data, or nil.
func (c *check) valueOf(ctx context.Context, a *Topic, r *kgo.Record) (value any) {
	if c.isPlain(a) {
		_ = json.Unmarshal(nonfinite.Strict(formats.AsJSON(*c.source(a), r.Value)), &value)
		return value
	}
	if schema, body := c.schemaOf(ctx, a, r); schema != nil {
		value, _ = schema.Value(body)
	}
	return value
}

// schemaOf returns the schema of a record's body, or nil.
func (c *check) schemaOf(ctx context.Context, a *Topic, r *kgo.Record) (*format.Schema, []byte) {
	if !c.source(a).NeedsRegistry() {
		schema, _ := formats.Load(*c.source(a))
		return schema, r.Value
	}
	id, body, err := records.NewFraming(nil, a.Name).Split(ctx, r.Value, r.Headers)
	if err != nil {
		return nil, nil
	}
	schema, _ := c.schemas.ByID(ctx, a.Source, a.Name, id, 0)
	if schema != nil {
		schema, body, _ = schema.Message(body)
	}
	return schema, body
}
