package spec

// This file says what to write for a window that lists several sizes, such as [1m, 1h].

import (
	"cmp"
	"slices"
	"strings"

	"cuelang.org/go/cue"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// asRollups returns the advice to make the shortest of the sizes in v the window, and the others rollups, along with
// those that the pipeline has already. It is zero if v is not a list of sizes in place of one size.
func (c checker) asRollups(p place, v cue.Value) advice.Advice {
	if p.general != "pipelines.*.window" && p.general != "pipelines.*.window.size" {
		return advice.Advice{}
	}
	at := belowPipeline.FindStringSubmatch(p.path)
	sizes := sizesIn(v)
	if at == nil || len(sizes) == 0 || len(sizes) == 1 && v.Kind() != cue.ListKind {
		return advice.Advice{}
	}
	name := strings.TrimPrefix(at[1], "pipelines.")
	sizes = append(sizes, sizesIn(c.user.LookupPath(cue.MakePath(cue.Str("pipelines"), cue.Str(name), cue.Str("rollups"))))...)
	length := func(size string) int64 {
		parsed, _ := parseWindowSize(size) // It is 0 for a text that is no size.
		return int64(parsed.size)
	}
	slices.SortStableFunc(sizes, func(a, b string) int { return cmp.Compare(length(a), length(b)) })
	sizes = slices.CompactFunc(sizes, func(a, b string) bool { return length(a) == length(b) })
	if length(sizes[0]) <= 0 || len(sizes) > 1+maxRollups {
		return advice.Advice{}
	}
	edits := []advice.Edit{advice.Set(at[2], sizes[0])}
	if len(sizes) > 1 {
		edits = append(edits, advice.Set("rollups", sizes[1:]))
	}
	return c.at.file(at[1]).Advise(edits...)
}

// sizesIn returns the items of a list of strings, or those of a string with commas.
func sizesIn(v cue.Value) (sizes []string) {
	if text, err := v.String(); err == nil {
		return strings.Split(strings.ReplaceAll(text, " ", ""), ",")
	}
	if v.Decode(&sizes) != nil {
		return nil
	}
	return sizes
}
