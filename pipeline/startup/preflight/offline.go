package preflight

import (
	"context"
	"log/slog"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs the checks that need only the schemas of topics, for aggrun plan --offline.

// Described is a source topic of which only the shape of its records is known.
type Described struct {
	Name    string
	Schemas []*format.Schema // one for each type of record
	Values  [][]byte         // of plain JSON: examples
	Err     error            // why its schema cannot be read
}

// CheckOffline returns the findings that follow from the shapes of some topics, and these topics.
func CheckOffline(ctx context.Context, plan *planner.Plan, topics []Described) (Report, error) {
	commands := advice.Commands{Pipeline: plan.Spec.Name, Flags: []string{"-f", plan.Spec.Pos("").File}}
	c := newCheck(plan, noCluster{}, noRegistry{plan: plan}, Known{Commands: commands})
	for _, d := range topics {
		c.report.Topics = append(c.report.Topics, c.describedTopic(d))
		for _, sink := range plan.Outputs(d.Name) {
			c.report.Sinks[sink] = &Sink{Name: sink, Oldest: stream.None}
		}
	}
	all := c.report.Topics
	sampleJSON(ctx, c, all.Usable())
	c.forSizes(all, func(usable Topics) { checkSinkSchemas(ctx, c, usable) })
	c.settle()
	c.logFields(ctx, all.Usable())
	err := c.checkFields(ctx)
	c.findMisfits(ctx, all.Usable())
	c.findCutArrays(ctx, all.Usable())
	c.warnOfChanges(ctx, all.Usable())
	c.warnOfJSONFields(ctx)
	c.warnOfPooledSums(ctx, all.Usable())
	c.conclude()
	return c.report, err
}

func (c *check) describedTopic(d Described) *Topic {
	a := &Topic{Name: d.Name, Sink: c.plan.Sink(d.Name), Tail: &cluster.Tail{}}
	a.Source, _ = c.plan.SourceOf(d.Name)
	for _, value := range d.Values {
		a.Tail.Records = append(a.Tail.Records, &kgo.Record{Topic: d.Name, Value: value})
	}
	switch path := c.source(a).Path + ".format"; {
	case d.Err != nil:
		a.Err = stopf(finding.SchemaUnusable, c.source(a).Path, "%v", d.Err)
	case c.isPlain(a) && len(d.Schemas) > 0:
		a.Err = stopf(finding.WrongFormat, path, "its records are %s, but the spec expects another format. Remove %s",
			formats.OfSchema(d.Schemas[0]).Title, c.remove(path))
	case !c.isPlain(a) && len(d.Values) > 0:
		a.Err = stopf(finding.WrongFormat, path, "its records are plain JSON, but the spec expects another format. Write %s",
			c.set(path, "json"))
	default:
		var err error
		a.Schemas, err = unwrapped(c, a.Source, d.Schemas...)
		a.unwrapped, a.Err = err == nil, withCode(finding.WithinMissing, "", err)
	}
	return a
}

// noCluster and noRegistry have the methods that the checks of CheckOffline call.
type (
	noCluster  struct{ Cluster }
	noRegistry struct {
		Schemas
		plan *planner.Plan
	}
)

func (noCluster) Tails(context.Context, []string, int64) map[string]*cluster.Tail { return nil }

func (noRegistry) Versions(context.Context, int, string) ([]*format.Schema, error) { return nil, nil }

func (noRegistry) OfSink(context.Context, string) (*format.Schema, error) { return nil, nil }

func (r noRegistry) Trial(log *slog.Logger) *records.Serde { return r.TrialOf(r.plan, log) }

func (noRegistry) TrialOf(plan *planner.Plan, log *slog.Logger) *records.Serde {
	return records.New(plan, make([]*registry.Client, len(plan.Spec.Sources)), nil, log)
}
