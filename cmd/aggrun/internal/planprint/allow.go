package planprint

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// Allowance accepts the findings of a code: those of one pipeline, or with "" all.
type Allowance struct {
	Code     finding.Code
	Pipeline string
}

// ParseAllowance reads CODE or CODE:PIPELINE.
func ParseAllowance(text string) (Allowance, error) {
	code, name, named := strings.Cut(strings.TrimSpace(text), ":")
	a := Allowance{finding.Code(code), name}
	if _, ok := finding.Lookup(a.Code); !ok {
		return a, fmt.Errorf("unknown code %q%s; each finding shows its code in brackets, and "+
			"docs/reference/findings.md lists them all", code, planner.DidYouMean(code, finding.Names()))
	}
	switch {
	case a.Code == finding.InvalidSpec:
		return a, fmt.Errorf("%s cannot be allowed, because no other checks can run on an invalid spec", code)
	case named && name == "":
		return a, fmt.Errorf("%q has no pipeline name after the colon. Add one, or use %s for all pipelines", text, code)
	}
	return a, nil
}

func (a Allowance) covers(f finding.Finding) bool {
	return a.Code == f.Code && (a.Pipeline == "" || a.Pipeline == f.Pipeline)
}
