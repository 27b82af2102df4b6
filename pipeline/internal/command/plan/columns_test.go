package plan

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

func maximaOf(source string) string { return "operations: max, source: {topics: t, " + source + "}" }

func TestChangesOfGlobs(t *testing.T) {
	f := func(old, next, want string) {
		t.Helper()
		wantFinding(t, finding.FieldRemoved, maximaOf(old), maximaOf(next), want)
	}
	for _, glob := range []string{"v*", "v?", "v[a-z]", "v[^a]", "v[äö]", "v[0-9][a-c]", "v[a-z]*", `v\*`, "v.*", "v.**", "v[3].*", "v*[0:2]"} {
		f("fields: [a, '"+glob+"']", "fields: [a]", "no longer writes max_v")
		f("fields: [a]", "fields: [a, '"+glob+"']", "")
		f("fields: [a, '"+glob+"']", "fields: ['"+glob+"', a, b]", "")
	}
	for _, pair := range [][2]string{{"v*", "v?"}, {"v?", "v[a-z]"}, {"v[a-z]", "v[a-y]"}, {"*", "v[a-z]"}, {"v.**", "v.*"}} {
		wide := "fields: ['" + pair[0] + "']"
		narrow := "fields: ['" + pair[1] + "']"
		f(wide, narrow, "no longer writes")
		f(narrow, wide, "")
	}
	f("", "exclude_fields: ['v[a-z]']", "no longer writes max_v[a-z].")
	f("fields: ['v[a-z]']", "fields: ['v[a-z]'], exclude_fields: [vb]", "no longer writes max_vb.")
	f("fields: ['v[a-z]']", "fields: ['v[a-m]', 'v[n-z]']", "")
	f("fields: ['v[ab]']", "fields: [va, vb]", "")
	f("fields: ['v[a-z]'], exclude_fields: ['v[a-c]']", "fields: ['v*'], exclude_fields: ['v[a-c]']", "")
	f("fields: [a, 'v[3]']", "fields: [a]", "no longer writes max_v_3.")
}

func TestSecondStageLosesFieldOfGlob(t *testing.T) {
	f := func(old, next, field, want string) {
		t.Helper()
		reader := testkit.Parsed(t, "pipelines: {q: {source: out, window: 1h, aggregates: {x: max("+field+")}}}")
		wantFinding(t, finding.FieldInUse, maximaOf(old), maximaOf(next), want, reader)
	}
	f("fields: ['v[a-z]']", "fields: ['v[a-c]']", "max_vz", "no longer writes max_vz")
	f("fields: ['v[a-z]']", "fields: ['v[a-c]']", "max_vb", "")
	f("fields: [a, 'cpu-*']", "fields: [a]", "max_cpu_0", "no longer writes max_cpu_0")
	f("fields: ['*temp*', '*hum*']", "fields: ['*hum*']", "max_temp", "no longer writes max_temp")
	f("", "exclude_fields: ['temp[C]']", "max_temp_C", "no longer writes max_temp_C")
}
