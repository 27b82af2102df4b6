package checkpoint

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// This file has the part of the fingerprint for having and top. They share the hash of the aggregates, which is no part
// of the identity of stored windows. So a new threshold takes over like a new formula, and costs no open window.

// havingText returns the text of having and top. It is empty if neither is set, so that other specs keep their hashes.
func havingText(p spec.Pipeline) string {
	text := ""
	if p.Having != "" {
		text = fmt.Sprintf(" having %q", p.Having)
	}
	if p.Top != nil {
		text += fmt.Sprintf(" top %d by %q", p.Top.N, p.Top.By) + rankingText(p.Top)
	}
	return text
}

// rankingText returns the text of the settings that top did not have at first. Each adds to it only if it is set.
func rankingText(top *spec.Top) string {
	text := ""
	if len(top.Per) > 0 {
		text += fmt.Sprintf(" per %q", slices.Sorted(slices.Values(top.Per)))
	}
	if top.Rank != "" {
		text += fmt.Sprintf(" rank %q", top.Rank)
	}
	if top.Ties == spec.TiesBreak {
		text += " ties break"
	}
	return text
}
