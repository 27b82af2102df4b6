package plan

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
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

func TestChangesOfArraysAndBooleans(t *testing.T) {
	f := func(code finding.Code, old, next, want string) {
		t.Helper()
		wantFinding(t, code, maximaOf(old), maximaOf(next), want)
	}
	const wide = "fields: ['*', '*[:]']"
	f(finding.FieldRemoved, "", wide, "")
	f(finding.FieldRemoved, wide, "", "no longer writes max_*_each.")
	f(finding.FieldRemoved, wide, "fields: ['*', '*[*]']", "no longer writes max_*_each.")
	f(finding.FieldRemoved, wide, "fields: ['*', '*[:]', 'accel*[*]']", "no longer writes max_accel*_each.")
	f(finding.FieldRemoved, wide, "fields: ['*', '*[:]', 'wave[*]']", "no longer writes max_wave_each.")
	f(finding.FieldRemoved, wide, "fields: ['*', '*[:]', 'wave[*]', 'wave[:]']", "")
	f(finding.FieldRemoved, "fields: ['wave[:]']", "fields: ['*[:]']", "")
	f(finding.FieldRemoved, "fields: ['*[:]']", "fields: ['wave[:]']", "")
	f(finding.FieldRemoved, "fields: ['*[:]']", "fields: ['*[:]'], exclude_fields: wave", "no longer writes max_wave_each.")
	f(finding.FieldRemoved, "fields: ['wave[0:2]']", "fields: ['wave[:]']", "no longer writes max_wave_0")
	f(finding.FieldRemoved, wide, wide+", exclude_fields: ['wave[3]']", "")
	f(finding.FieldRemoved, "", "booleans: true", "")
	f(finding.FieldRemoved, "booleans: true", "", "no longer aggregates booleans")
	f(finding.FieldRemoved, "fields: [a], booleans: true", "fields: [a]", "")
	f(finding.ValuesChanged, wide, wide+", exclude_fields: ['wave[3]']", "from wave[:] without wave[3] instead of wave[:]")
	f(finding.ValuesChanged, "fields: ['wave[*]']", "fields: ['*[*]']", "")
}

func TestSecondStageLosesArray(t *testing.T) {
	for _, stage := range []string{"source: out, aggregates: {x: 'max(max_wave_each[0])'}", "source: {topics: out, fields: ['max_wave_each[:]']}, operations: max"} {
		reader := testkit.Parsed(t, "pipelines: {q: {window: 1h, "+stage+"}}")
		wantFinding(t, finding.FieldInUse, maximaOf("fields: [a, '*[:]']"), maximaOf("fields: [a]"), "no longer writes max_wave_each", reader)
	}
}
