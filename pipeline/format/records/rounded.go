package records

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/conversions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Results are doubles. This file says so once for each sink where that changes ids: a long beyond
// 2^53 comes out as a number that no record has. It also reports ids that the function number rounds.

// showsRounding reports whether a large result of an operation means that integers may have been rounded. A variance is
// large even for small integers, so only results in the unit of the field count.
// Functions of series are judged by their samples instead, which sets Result.Rounded.
func showsRounding(operation functions.Function) bool {
	return operation.Unit == functions.SameUnit && !operation.Kind.Carried()
}

// warnOfRounded looks at one result of a sink in each commit. Ids of one field are all alike.
func (s *Serde) warnOfRounded(sh *shard, r *stream.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Rounded && !sh.roundsAggregates {
		sh.roundsAggregates = true
		setting := "aggregates"
		how := "as in `range(at - 1798135200000000000)`"
		if len(s.plan.Spec.Aggregates) == 0 {
			setting = "operations"
			how = "with derive in the source"
		}
		f := finding.New(finding.IntegersRounded, "The %s of sink topic %s read numbers beyond 2^53. "+
			"Results are doubles, so integers of that size are rounded.", setting, sh.sink).
			Do("Subtract a constant first, %s. If the numbers are ids, put them in group_by.", how)
		s.Problems.Mention(f.At(s.plan.Spec, setting).On(sh.sink).Keyed("aggregates").With("sink", sh.sink))
	}
	if sh.rounds {
		return
	}
	var names []string
	noteLarge := func(source, i int) {
		operations := len(s.plan.Operations)
		field := sh.layouts[source].Fields[i/operations]
		if showsRounding(s.plan.Operations[i%operations]) && s.isLong(sh, source, field.ColumnPath()) {
			names = append(names, field.Name)
		}
	}
	for source, layout := range sh.layouts {
		if layout == nil {
			continue
		}
		for i, v := range r.Fields[source] {
			if stream.MayBeRounded(v) {
				noteLarge(source, i)
			}
		}
	}
	for _, a := range r.Arrays {
		if slices.ContainsFunc(a.Values, stream.MayBeRounded) {
			noteLarge(a.Source, a.Index)
		}
	}
	if names = slices.Compact(names); len(names) > 0 {
		sh.rounds = true
		f := finding.New(finding.IntegersRounded, "The values of %s, or their results, reach 2^53. Integers of that size "+
			"are rounded in sink topic %s, because results are doubles.", fieldList(names), sh.sink).
			Do("If they are ids, put them in group_by, which keeps them exact.")
		s.Problems.Mention(f.At(s.plan.Spec, "operations").On(sh.sink).Keyed("fields").With("sink", sh.sink, "fields", names))
	}
}

// checkRounding looks for integers that number rounds in the batch that was just decoded. Ids of one field are all alike,
// so one batch of a topic now and then is enough.
func (d *Decoder) checkRounding() {
	rs := &d.rows
	if !d.serde.watchesRounding || rs.err != nil || len(rs.batch.Offsets) == 0 || !rs.topic.health.rounding.passes(rs.now, repeatEvery) {
		return
	}
	if d.conversions == nil {
		d.conversions = conversions.New(d.serde.plan, expression.Rounded)
	}
	for _, c := range d.conversions.Look(rs.batch) {
		d.serde.Problems.Mention(c.Finding())
	}
}

// isLong reports whether a topic of the sink has a field of whole numbers at path.
func (s *Serde) isLong(sh *shard, source int, path string) bool {
	for _, t := range s.byTopic {
		if t.shard != sh || t.source != source || t.latest == nil {
			continue
		}
		if info, ok, err := t.latest.Field(path); err == nil && ok && slices.Contains(info.KeyTypes, stream.KeyInteger) {
			return true
		}
	}
	return false
}
