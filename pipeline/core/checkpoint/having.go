package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/spec"
)

// This file has the part of the fingerprint for having and top. They share the hash of the aggregates, which is no part
// of the identity of stored windows. So a new threshold takes over like a new formula, and costs no open window.

// havingText returns the text of having and top. It is empty if neither is set, so that other specs keep their hashes.
func havingText(p spec.Pipeline) string {
	text := ""
	if p.Having != "" {
		text = stabletext.Sprintf(" having %q", p.Having)
	}
	if p.Top != nil {
		text += stabletext.Sprintf(" top %d by %q", p.Top.N, p.Top.By) + rankingText(p.Top)
	}
	return text
}

// rankingText returns the text of the settings that top did not have at first. Each adds to it only if it is set.
func rankingText(top *spec.Top) string {
	text := ""
	if len(top.Per) > 0 {
		text += stabletext.Sprintf(" per %q", slices.Sorted(slices.Values(top.Per)))
	}
	if top.Rank != "" {
		text += stabletext.Sprintf(" rank %q", top.Rank)
	}
	if top.Ties == spec.TiesBreak {
		text += " ties break"
	}
	return text
}
