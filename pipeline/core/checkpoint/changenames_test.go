package checkpoint_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestNameChanges(t *testing.T) {
	f := func(before, after func(*spec.Pipeline), want string) {
		t.Helper()
		old := checkpoint.FingerprintOf(testkit.Sample(before))
		next := testkit.Sample(after)
		own := checkpoint.FingerprintOf(next)
		if got := checkpoint.ListChanges(checkpoint.NameChanges(&next, old, own.Changed(old))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if checkpoint.FingerprintOf(next) != own {
			t.Errorf("guessing %q has modified the spec", want)
		}
	}
	unique := func(by string, within time.Duration) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) { p.Sources[0].Unique = &spec.Unique{By: []string{by}, Within: within} }
	}
	plain := func(*spec.Pipeline) {}
	f(unique("id", 10*time.Minute), unique("id", time.Hour), "unique.within")
	f(unique("id", 1234*time.Second), unique("id", time.Hour), "where, unique.by, unique.within or missing")
	f(unique("id", time.Hour), unique("key", time.Hour), "where, unique.by, unique.within or missing")
	f(plain, unique("id", time.Hour), "unique")
	f(unique("id", time.Hour), plain, "source.where, source.unique or source.missing")
	f(plain, func(p *spec.Pipeline) { p.Sources[0].Where = "a > 1" }, "where")
	f(plain, func(p *spec.Pipeline) { p.Sources[0].Missing = map[string][]string{"*": {"-1"}} }, "source.missing")
	f(plain, func(p *spec.Pipeline) { p.Window.Size *= 2 }, "window")
	f(func(p *spec.Pipeline) { p.MaxGap = time.Hour }, plain, "max_gap")
	f(plain, func(p *spec.Pipeline) { p.Baseline = spec.BaselineZero }, "baseline")
	f(plain, func(p *spec.Pipeline) { p.Sources[0].IgnoreStartTimes = true }, "format.start_times")
}
