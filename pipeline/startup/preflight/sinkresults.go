package preflight

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file compares a record that somebody else wrote into a sink with the results of the plan.
// kafka-aggregator's have no key and no header, and the timestamp of their writing: only time and
// window_size tell their window.

// sinkResult is a record in a sink.
type sinkResult struct {
	middle, size float64        // of its window, s; the size is 0 if it is no result
	fields       map[string]any // nil if its schema is not known
}

// decodeResult returns an error only if the registry does not answer.
func decodeResult(ctx context.Context, c *check, r *kgo.Record) (sinkResult, error) {
	var value any
	id, body, framing := format.Header(r.Value)
	if framing != nil {
		text, _ := records.PlainResult(r)
		_ = json.Unmarshal(nonfinite.Strict(text), &value) // then it is no result
	} else {
		ctx, cancel := inquiry.WithTimeout(ctx, c.Limits.Registry)
		defer cancel()
		schema, err := c.schemas.OfResult(ctx, r.Topic, id)
		if err != nil && !errors.As(err, new(*registry.SchemaError)) {
			return sinkResult{}, err
		}
		if schema != nil {
			value, _ = schema.Value(body) // the id may be of another registry
		}
	}
	if fields, _ := value.(map[string]any); fields["window_size"] != nil && fields["time"] != nil {
		size := number(fields["window_size"])
		head := records.ResultHead{Time: number(fields["time"]), WindowSize: size}
		return sinkResult{head.Middle(r), size, fields}, nil
	}
	if framing != nil {
		return sinkResult{}, nil
	}
	middle, size := cluster.WindowOf(r) // its schema is not known
	return sinkResult{middle: middle, size: size}, nil
}

func number(v any) (f float64) {
	if digits, ok := v.(json.Number); ok {
		v, _ = digits.Float64()
	}
	f, _ = v.(float64)
	return f
}

// sameWindow returns the end of a result's window, ns, if the plan has that window too. Ends are known
// to a millisecond.
func sameWindow(c *check, r *kgo.Record, result sinkResult) (end int64, ok bool) {
	const ms = int64(time.Millisecond)
	windows := c.plan.Windows
	end = cluster.Closes(r, result.middle, result.size)
	if c.plan.Spec.Window.Spans != nil { // a span may have any length
		return end, true
	}
	if gap := c.plan.Spec.Window.Session; gap > 0 { // the header says when a session closed
		return end, math.Abs(float64(end)/1e9-(result.middle+result.size/2)-gap.Seconds()) < 2e-3
	}
	own := windows.Pane(end + ms - 1)
	return end, math.Abs(result.size*1e9/float64(own-windows.StartOf(own))-1) < 1e-6 && own >= end
}

// sameGroups reports whether a result is grouped as the plan's are. The key of a group is a JSON array.
func sameGroups(c *check, r *kgo.Record, result sinkResult) bool {
	var values []json.RawMessage
	_ = json.Unmarshal(r.Key, &values) // then it has no group
	groups := c.plan.ResultGroups()
	return len(values) == len(groups) && !slices.ContainsFunc(groups, func(g stream.GroupField) bool {
		_, has := result.fields[g.Name]
		return result.fields != nil && !has
	})
}

// sameValues reports whether a result has one of the values that the plan computes, or only the count
// like it. Not all have to agree: a rename or a migration often comes with a field more or less. fields
// are those with operations; nil if they are not known.
func sameValues(c *check, result sinkResult, fields []stream.Field) bool {
	const always = 3 // time, window_size and count
	naming := c.plan.Naming
	computes := func(name string) bool {
		_, taken := naming.Taken[name]
		fitting, _ := c.plan.ResultOperation(name)
		array, _, _ := arrayfield.CutPosition(name)
		return fields == nil && fitting != "" && !taken || slices.ContainsFunc(c.plan.Spec.Operations, func(op string) bool {
			return slices.ContainsFunc(fields, func(f stream.Field) bool {
				own := naming.Of(op, f.Name)
				return own == name || own == array && f.Elements == stream.EachElement
			})
		})
	}
	for _, a := range c.plan.Spec.Aggregates {
		if _, has := result.fields[a.Name]; has {
			return true
		}
	}
	for name := range result.fields {
		if computes(name) {
			return true
		}
	}
	return result.fields == nil || len(result.fields) == always+len(c.plan.Spec.Keys()) && len(fields)+len(c.plan.Spec.Aggregates) == 0
}

// operatedFields returns the fields of a sink's topics that have operations. Those of plain JSON are the
// ones of the last records.
func operatedFields(ctx context.Context, c *check, shared Topics) (fields []stream.Field) {
	c.readTails(ctx, shared.where(c.isPlain))
	trial := c.schemas.Trial(slog.New(slog.DiscardHandler))
	for _, a := range shared {
		_ = a.Teach(trial) // they were checked
		if decoder := trial.NewDecoder(); c.isPlain(a) {
			for _, rec := range a.Last() {
				cluster.DecodeOne(ctx, decoder, rec)
			}
		}
	}
	if out, err := trial.Output(shared[0].Name); err == nil && out != nil && len(out.Operations) > 0 {
		fields = slices.Concat(out.Sources...)
	}
	return fields
}
