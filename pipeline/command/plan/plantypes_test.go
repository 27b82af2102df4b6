package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The spec is its own base here, because the warning has to fail --strict even though no change has caused it.
func TestPlanWarnsOfChangedFieldTypes(t *testing.T) {
	const schema = `{"type": "record", "name": "Dome", "fields": [{"name": "wind", "type": "double"}, {"name": "temperature", "type": %q}]}`
	const changed = "Field temperature of topic dome changed from double to string in "
	values := map[string]any{"double": 1.5, "string": "1.5"}
	for name, c := range map[string]struct{ registered, produced, source, want string }{
		"in recent records":     {produced: "double string", want: changed + "schema 2,"},
		"in an earlier version": {registered: "double", produced: "string", want: changed + "schema 2,"},
		"without records":       {registered: "double string", want: changed + "the latest schema,"},
		"selected by a glob":    {produced: "double string", source: ", fields: [wind, 'temp*']", want: changed},
		"changed back":          {produced: "double string double"},
		"only registered":       {registered: "double string", produced: "double"},
		"a number only later":   {registered: "string double", produced: "string"},
		"excluded":              {produced: "double string", source: ", exclude_fields: temperature"},
		"not selected":          {produced: "double string", source: ", fields: [wind]"},
		"converted":             {produced: "double string", source: ", derive: {celsius: number(temperature)}", want: changed},
		"converted, excluded":   {produced: "double string", source: ", derive: {celsius: number(temperature)}, exclude_fields: temperature"},
		"becoming a number":     {produced: "string double string", want: "Field temperature of topic dome is of type string in the records with schema 1,"},
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("dome", nil)
			for typ := range strings.FieldsSeq(c.registered) {
				w.Register(fmt.Sprintf(schema, typ), "dome")
			}
			for i, typ := range strings.Fields(c.produced) {
				at := world.Epoch.Add(time.Duration(i) * time.Second)
				w.PutAs(fmt.Sprintf(schema, typ), "dome", 0, "", at, world.Fields{"wind": 1.0, "temperature": values[typ]})
			}
			plans := []*planner.Plan{testkit.Parsed(t, "pipelines: {p: {source: {topics: dome"+c.source+"}, window: 1s, operations: max}}")}
			report, err := plan.Preview(t.Context(), program.Config(w, "plan"), plans, plans, plan.Options{Based: true})
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, f := range report.Findings {
				if f.Code == finding.FieldTypeChanged && f.Severity == finding.Warning {
					got += f.Message
				}
			}
			if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %v, want the warning %q", report.Findings, c.want)
			}
		})
	}
}
