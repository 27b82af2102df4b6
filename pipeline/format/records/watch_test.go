package records

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/spec"
)

// exported returns a record of OTLP with one metric of a scope.
func exported(scope, name, kind string) string {
	return fmt.Sprintf(`{"resourceMetrics": [{"scopeMetrics": [{"scope": {"name": %q}, "metrics": [{"name": %q, %q: {"isMonotonic": true, "dataPoints": [
		{"startTimeUnixNano": "1699999999000000000", "timeUnixNano": "1700000000000000000", "asInt": 1, "count": 1}]}}]}]}]}`, scope, name, kind)
}

func watchOTLP(t *testing.T, change func(*spec.Pipeline)) *watched {
	return watch(t, func(p *spec.Pipeline) {
		p.Sources[0].Format, p.GroupBy = spec.FormatOTLP, spec.FormatOTLP.Series()
		change(p)
	})
}

func TestWarningsOfOTLP(t *testing.T) {
	const ofHistograms, ofScopes = `metric=latency write="` + "`format: {histograms: true}` in the source\"", `metric=calls scopes="[a b]"`
	calls := exported("a", "calls", "sum")
	rare := slices.Insert(slices.Repeat([]string{calls}, 500), 333, exported("a", "latency", "histogram"))
	twice := []string{calls, exported("b", "calls", "sum")}
	for name, c := range map[string]struct {
		change  func(*spec.Pipeline)
		records []string
		want    string
	}{
		"a rare histogram": {func(*spec.Pipeline) {}, rare, ofHistograms},
		"without operations": {func(p *spec.Pipeline) {
			p.Operations, p.Aggregates = nil, []spec.Named{{Name: "n", Text: "sum(value)"}}
		}, rare, ofHistograms},
		"with a wrong attribute": {func(*spec.Pipeline) {}, []string{strings.Replace(rare[333], `"asInt"`, "\"attributes\": [{\"key\": \"\xff\", \"value\": {\"intValue\": 1}}], \"asInt\"", 1)}, ofHistograms},
		"it is excluded":         {func(p *spec.Pipeline) { p.Sources[0].Where = `type in ["gauge", "sum"]` }, rare, ""},
		"it is read":             {func(p *spec.Pipeline) { p.Sources[0].Histograms = true }, rare, ""},
		"it is not wanted":       {func(p *spec.Pipeline) { p.Sources[0].Where = `name == "calls"` }, rare, ""},
		"it is wanted":           {func(p *spec.Pipeline) { p.Sources[0].Where = `name == "latency_count"` }, rare, ofHistograms},
		"two scopes":             {func(*spec.Pipeline) {}, twice, ofScopes},
		"two series":             {func(*spec.Pipeline) {}, []string{calls, exported("b", "other", "sum")}, ""},
		"grouped by scope":       {func(p *spec.Pipeline) { p.GroupBy = append(p.GroupBy, "scope") }, twice, ""},
		"one is chosen":          {func(p *spec.Pipeline) { p.Sources[0].Where = `scope == "a"` }, twice, ""},
		"both are chosen":        {func(p *spec.Pipeline) { p.Sources[0].Where = `scope != "c"` }, twice, ofScopes},
	} {
		w := watchOTLP(t, c.change)
		if _, log := w.decode(c.records...); !strings.Contains(log, c.want) || strings.Count(log, "\n") != min(len(c.want), 1) {
			t.Errorf("%s: got %s", name, log)
		}
		if _, log := w.decode(c.records...); log != "" {
			t.Errorf("%s: got again %s", name, log)
		}
	}
}

func TestStartTimeHasOperationsOnlyIfListed(t *testing.T) {
	for want, change := range map[string]func(*spec.Source){
		"value":                      func(s *spec.Source) { s.Fields = []string{"*", "start*"} },
		"value start_time monotonic": func(s *spec.Source) { s.Fields = []string{"value", "start_time", "monotonic"} },
		"start_time value":           func(s *spec.Source) { s.Derive = []spec.Named{{Name: "start_time", Text: "value * 2"}} },
	} {
		b, log := watchOTLP(t, func(p *spec.Pipeline) { change(&p.Sources[0]) }).decode(exported("a", "calls", "sum"))
		var got []string
		for _, f := range b.Fields {
			got = append(got, f.Name)
		}
		if strings.Join(got, " ") != want || log != "" {
			t.Errorf("got %s, want %s; %s", got, want, log)
		}
	}
}
