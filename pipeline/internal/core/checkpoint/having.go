package checkpoint

import (
	"fmt"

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
		text += fmt.Sprintf(" top %d by %q", p.Top.N, p.Top.By)
	}
	return text
}
