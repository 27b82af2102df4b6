package planprint

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestEveryFormatShowsTheActionAndAnUnbrokenCommand(t *testing.T) {
	command := "aggrun plan" + strings.Repeat(" -f pipelines/dome.yaml", 6)
	f := finding.New(finding.ClusterChanged, "The brokers change.").Do("Check them.").Run(command)
	for _, format := range Formats {
		for _, allow := range [][]Allowance{nil, {{Code: f.Code}}} {
			p := &Plan{Allow: allow}
			p.Findings = []finding.Finding{f}
			var out strings.Builder
			if err := format.Print(&out, p); err != nil {
				t.Fatal(err)
			}
			for _, want := range []string{"The brokers change. Check them:", "`" + command + "`"} {
				if strings.Count(out.String(), want) != 1 {
					t.Errorf("%s does not have %q once:\n%s", format.Name, want, &out)
				}
			}
		}
	}
}
