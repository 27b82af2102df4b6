package preflight

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// checkHeaders warns of headers that the spec names, and none of the last records of new topics has.
func checkHeaders(ctx context.Context, c *check, all Topics) {
	for source, s := range c.plan.Sources {
		wanted := s.Headers()
		if len(wanted) == 0 {
			continue
		}
		topics := all.where(func(a *Topic) bool { return a.Source == source })
		c.readTails(ctx, topics)
		seen, some := headersOf(topics)
		for _, name := range wanted {
			if some && !slices.Contains(seen, name) {
				missing := stream.InHeader + name + s.DidYouMeanField(stream.InHeader, name, seen)
				f := finding.New(finding.FieldNotSeen, "The spec reads %s, but no recent record has that header. Check the spelling.",
					missing)
				if isRareHeader(ctx, c, source, name, seen) {
					f = finding.New(finding.FieldNotSeen, "The spec reads %s, but no recent record has that header. %s", missing, mayBeRare)
					f.Severity = finding.Note
				}
				if len(seen) > 0 {
					f.Message += " The records have the " + named("header", seen) + "."
				}
				c.warn(s.Spec.Path, f.With("missing", missing, "headers", words.Few(seen)))
			}
		}
	}
}

// isRareHeader reports whether nothing but its absence speaks against a header, by the rules of absent.go.
func isRareHeader(ctx context.Context, c *check, source int, name string, seen []string) bool {
	plan := c.plan
	isSimilar := func(other string) bool {
		likeness := planner.LikenessOf(name, other)
		return likeness == planner.Respelt || likeness == planner.Related && !plan.Sources[source].Mentions(stream.InHeader+other)
	}
	isRequired := func(f planner.ReadField) bool { return f.Path == stream.InHeader+name && !f.Optional }
	time := plan.Sources[source].Spec.Time
	if slices.ContainsFunc(seen, isSimilar) || time != nil && time.Field == stream.InHeader+name {
		return false
	}
	return !slices.ContainsFunc(plan.ReadFields(source), isRequired) || !c.acceptsRecent(ctx, source)
}

// headersOf returns the names of the headers in the last records, and whether there are any records.
func headersOf(topics Topics) (names []string, some bool) {
	for _, a := range topics {
		for _, r := range a.Last() {
			some = true
			for _, h := range r.Headers {
				names = append(names, h.Key)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), some
}
