package eval

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file judges counters and gauges by the truth. It follows a warning as a user would: it copies the setting that
// the text names into the spec.

var beside = flag.String("beside", "", "another aggrun program, whose results TestDevices logs too")

// settings are those of a pipeline, by path.
type settings map[string]string

type device struct {
	name     string
	simulate func(*site)
	settings settings // beside the usual ones
	healthy  bool     // it must get no warning
	byHand   settings // what its owner writes after a warning that cannot name a value
	remains  string   // the code of a note that the right setting leads to
}

var (
	usual  = settings{"group_by": "id", "window.size": "1h", "aggregates.used": "increase(v)"}
	asRate = settings{"aggregates.used": "rate(v) * 3600"}
	asPlug = settings{"aggregates.used": "integral(v) / 3600", "window.empty": "true"}
)

var devices = []device{
	{name: "meter", healthy: true, simulate: func(*site) {}},
	{name: "new meter", healthy: true, simulate: func(s *site) { s.poll(0, every(60)) }},
	{name: "uneven polls", healthy: true, simulate: func(s *site) { s.poll(42256, func() float64 { return s.between(1, 100) }) }},
	{name: "idle for days", healthy: true, simulate: func(s *site) { s.off(20, 90); s.poll(42256, every(60)) }},
	{name: "heater on a plug that idles", healthy: true, simulate: func(s *site) {
		for h := range s.truth {
			if h%24 != 19 {
				s.truth[h] = 0.003
			}
		}
		s.poll(0.2, every(60))
	}},
	{name: "one reset", healthy: true, simulate: func(s *site) { s.replace(s.inside(30), 0) }},
	{name: "reset as a window ends", healthy: true, simulate: func(s *site) { s.replace(lastOf(30)-1, 0) }},
	{name: "daily resets", healthy: true, simulate: func(s *site) { s.restarts(func() int { return 24 * 60 }) }},
	{name: "hourly resets", healthy: true, simulate: func(s *site) { s.restarts(func() int { return 60 }) }},
	// When the load doubles, these two can be back above half after a restart, which deserves its warning.
	{name: "crash loop", simulate: func(s *site) { s.restarts(func() int { return 3 + s.IntN(10) }) }},
	{name: "regular crash loop", simulate: func(s *site) { s.restarts(func() int { return 4 }) }},
	{name: "crash loop under a steady load", healthy: true, simulate: func(s *site) {
		s.steady()
		s.poll(0, every(60))
		s.restarts(func() int { return 3 + s.IntN(10) })
	}},
	{name: "outage of 5 hours", healthy: true, simulate: func(s *site) { s.offline(30, 35) }},
	{name: "outage of 3 days", healthy: true, simulate: func(s *site) { s.offline(20, 92); s.clock() }},
	{name: "rate, a poll in each window", healthy: true, settings: asRate, simulate: func(s *site) {
		s.steady()
		s.poll(42256, func() float64 { return s.between(3000, 4200) })
	}},
	{name: "rate, uneven polls", healthy: true, settings: asRate, simulate: func(s *site) {
		s.steady()
		s.poll(42256, func() float64 { return s.between(1, 600) })
	}},
	{name: "rate, very uneven polls", healthy: true, settings: asRate, simulate: func(s *site) {
		s.steady()
		s.poll(42256, func() float64 { return s.between(1, 1800) })
	}},
	{name: "rate, polls in bursts", healthy: true, settings: asRate, simulate: func(s *site) {
		s.steady()
		s.poll(42256, func() float64 { return []float64{30, 1900}[s.IntN(2)] })
	}},
	{name: "flickering last digit", healthy: true, simulate: func(s *site) {
		s.off(20, 40)
		s.poll(42, every(20))
		s.misread(0, len(s.readings), func(v float64) float64 { return math.Floor(100*v+s.between(0, 1)) / 100 })
	}},
	{name: "zeros of an idle meter", healthy: true, simulate: func(s *site) {
		s.off(20, 90)
		s.poll(42256, every(60))
		for h := 21; h < 90; h++ {
			s.misread(s.inside(h), 1, as(0))
		}
	}},
	{name: "spikes after pauses", healthy: true, simulate: func(s *site) {
		for h := 110; h > 0; h -= 10 {
			s.misread(60*h+30, 1, plus(float64(7+43*(h/100))))
			s.readings = slices.Delete(s.readings, 60*h+10, 60*h+30)
		}
	}},
	{name: "condition that is constant in each series", healthy: true, settings: settings{"aggregates.used": "2 * increase(id == 0 ? v : nil)"}, simulate: func(s *site) { s.add(900) }},
	{name: "rate after an outage", healthy: true, settings: asRate, simulate: func(s *site) { s.steady(); s.poll(42256, every(60)); s.silent(30, 40) }},
	{name: "plug", healthy: true, settings: asPlug, simulate: func(s *site) { s.power(60) }},
	{name: "plug that reports on change", healthy: true, settings: asPlug, simulate: func(s *site) { s.off(70, 110); s.power(60); s.onChange() }},
	{name: "tariff by increase_if", healthy: true, settings: settings{"aggregates.used": "increase_if(v, peak)"}, simulate: (*site).onlyPeak},
	{name: "one of two counters by a condition", healthy: true, settings: settings{"group_by": "[]", "aggregates.used": "2 * increase(id == 0 ? v : nil)"}, simulate: func(s *site) { s.add(900) }},

	{name: "dips of 0.04", simulate: func(s *site) { s.glitches(1, plus(-0.04)) }},
	{name: "dips of 1%", simulate: func(s *site) { s.glitches(3, times(0.99)) }},
	{name: "dips of 30%", simulate: func(s *site) { s.glitches(1, times(0.7)) }},
	{name: "dip at the second reading", simulate: func(s *site) { s.misread(1, 1, plus(-0.04)) }},
	{name: "small dip as a window ends", simulate: func(s *site) { s.misread(lastOf(30), 1, plus(-0.04)) }},
	{name: "dip of 1% as a window ends", simulate: func(s *site) { s.misread(lastOf(30), 1, times(0.99)) }},
	{name: "zeros", simulate: func(s *site) { s.glitches(1, as(0)) }},
	{name: "zeros for 10 minutes", simulate: func(s *site) { s.glitches(10, as(0)) }},
	{name: "zero as a window ends", simulate: func(s *site) { s.misread(lastOf(30), 1, as(0)) }},
	{name: "zero in every 7th reading", simulate: func(s *site) {
		for i := 5; i < len(s.readings); i += 7 {
			s.misread(i, 1, as(0))
		}
	}},
	{name: "zeros of a daily counter", simulate: func(s *site) { s.restarts(func() int { return 24 * 60 }); s.glitches(1, as(0)) }},
	{name: "spikes", simulate: func(s *site) { s.glitches(1, as(999999)) }},
	{name: "spikes of 3 readings", simulate: func(s *site) { s.glitches(3, as(999999)) }},
	{name: "Wh for kWh in 2 readings", simulate: func(s *site) { s.misread(s.inside(30), 2, times(1000)) }},
	{name: "spike as a window ends", simulate: func(s *site) { s.misread(lastOf(30), 1, as(999999)) }},
	{name: "zero, then a spike", simulate: func(s *site) { i := s.inside(30); s.misread(i, 1, as(0)); s.misread(i+1, 1, as(999999)) }},
	{name: "replaced by a new meter", simulate: func(s *site) { s.replace(s.inside(30), 0) }},
	{name: "replaced by a lower meter", simulate: func(s *site) { s.replace(s.inside(30), 1500) }},
	{name: "replaced by a higher meter", remains: "[rise-refused]", simulate: func(s *site) { s.replace(s.inside(30), 58000) }},
	{name: "restarts from a saved value", simulate: func(s *site) { i := s.inside(30); s.replace(i, s.readings[i].value-25) }},
	{name: "replaced by a slightly lower meter", simulate: func(s *site) { s.replace(s.inside(30), 30000) }},
	{name: "program that is back above half after a restart", simulate: func(s *site) {
		clear(s.truth)
		value := 0.0
		for i := range s.readings {
			if i%2 == 0 {
				value = 0
			}
			grown := s.between(80, 120)
			value += grown
			s.readings[i].value = value
			s.truth[i/60] += grown
		}
	}},
	{name: "wraps each day", simulate: func(s *site) { s.inBytes(2e8) }},
	{name: "wraps every 10 minutes", simulate: func(s *site) { s.inBytes(2.5e10) }},
	{name: "max_rate is too low", settings: settings{"aggregates.used": "increase(v, 1 / 3600)"}, simulate: func(*site) {}},
	{name: "job that counts to the same value", simulate: func(s *site) {
		for i := range s.readings {
			s.readings[i].value = float64(i % 2 * 100)
		}
		s.readings[0].value = 99
		for h := range s.truth {
			s.truth[h] = 3000
		}
	}},
	{name: "two meters in one series", settings: settings{"group_by": "[]"}, byHand: settings{"series": "id"}, simulate: func(s *site) { s.add(900) }},
	{name: "two close meters in one series", settings: settings{"group_by": "[]"}, byHand: settings{"series": "id"}, simulate: func(s *site) { s.add(42000) }},
	{name: "read on the hour", simulate: func(s *site) { s.poll(42256, every(3600)) }},
	{name: "read every 15 minutes", simulate: func(s *site) { s.poll(42256, every(900)) }},
	{name: "short jobs", simulate: (*site).jobs},
	{name: "tariff by nil", settings: settings{"aggregates.used": "increase(peak ? v : nil)"}, simulate: (*site).onlyPeak},
	{name: "tariff by where", settings: settings{"source.where": "peak"}, byHand: settings{"source.where": "true", "aggregates.used": "increase_if(v, peak)"}, simulate: (*site).onlyPeak},
	{name: "rate of events", settings: asRate, simulate: (*site).events},
	{name: "plug that fails while on", settings: asPlug, simulate: func(s *site) { s.power(30); s.silent(30, hours); s.off(30, hours); s.clock() }},
	{name: "plug that is unavailable", settings: asPlug, simulate: func(s *site) { s.power(60); s.misread(60*30, 60*5, as(math.NaN())); s.off(30, 35) }},
	{name: "heater that is on for days", settings: settings{"aggregates.used": "integral(v) / 3600", "window.empty": "true", "rollups": "[1mo]"}, simulate: func(s *site) {
		for h := 10; h < 80; h++ {
			s.truth[h] = 1
		}
		s.power(60)
		s.onChange()
	}},
}

func TestDevices(t *testing.T) {
	for _, d := range devices {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(testsize.Seeds(1, 10)) {
				s := newSite(seed)
				d.simulate(s)
				verdict := d.check(t, s)
				if *beside != "" {
					verdict += " | beside: " + d.byProgram(t, s).describe(d, s)
				}
				t.Logf("%s, seed %d: %s", d.name, seed, verdict)
			}
		})
	}
}

// check fails unless the results are right, or warned of. The setting that a warning names must make them right.
func (d device) check(t *testing.T, s *site) (verdict string) {
	first := evaluateSite(t, s, d.settings)
	switch verdict = first.describe(d, s); {
	case len(first.warnings) == 0 && first.wrong(d, s) != "":
		t.Errorf("%s", verdict)
	case len(first.warnings)+len(first.marks) > 0 && d.healthy:
		t.Errorf("a false alarm: %s %s", first.warnings, first.marks)
	case len(first.warnings) > 0:
		advice := d.advice(first.warnings)
		second := evaluateSite(t, s, d.settings, advice)
		if d.remains != "" && len(second.warnings) == 1 && strings.HasSuffix(second.warnings[0], d.remains) {
			second.warnings = nil
		}
		if second.wrong(d, s) != "" || len(second.warnings)+len(second.marks) > 0 {
			t.Errorf("after %s, with %v: %s %s %s", first.warnings, advice, second.describe(d, s), second.warnings, second.marks)
		}
		verdict += fmt.Sprint("; right with ", advice)
	}
	return verdict
}

var named = regexp.MustCompile(" `(used|offset|max_gap|baseline): '?(.*?)'?` in " +
	`(?:the pipeline|(?:the )?(window|aggregates))\. \[[a-z-]+\]$`)

func (d device) advice(warnings []string) settings {
	all := settings{}
	for _, w := range warnings {
		if m := named.FindStringSubmatch(w); m != nil {
			all[strings.TrimPrefix(m[3]+"."+m[1], ".")] = m[2]
		} else if strings.Contains(w, "can count per second") {
			all["aggregates.used"] = "increase(v, 3.6 / 3600)" // the site has a fuse of 3.6 kW
		} else {
			maps.Copy(all, d.byHand)
		}
	}
	return all
}

// outcome is what a pipeline has made of a site.
type outcome struct {
	used     map[int]float64 // by hour, of all groups
	warnings []string
	marks    []string // the warnings that the results carry
	refused  bool
}

func (o *outcome) add(result map[string]any) {
	if used, ok := result["used"].(float64); ok && result["window_size"] == 3600.0 {
		o.used[int(math.Floor((result["time"].(float64)-midnight)/3600))] += used
	}
}

// wrong describes the worst error. An hour may be off by 4 minutes of the highest load, since nobody knows when
// something was used between two good readings, and the total by 1%.
// The first and the last hour are not whole. A rate need not have every hour.
func (o *outcome) wrong(d device, s *site) string {
	isRate := strings.Contains(d.settings["aggregates.used"], "rate(")
	var got, want float64
	worst := 0
	off := make([]float64, hours)
	for h := 1; h < hours-1; h++ {
		if used, ok := o.used[h]; ok || !isRate {
			got, want, off[h] = got+used, want+s.truth[h], math.Abs(used-s.truth[h])
		}
		if !(off[h] <= off[worst]) {
			worst = h
		}
	}
	switch {
	case !(off[worst] <= slices.Max(s.truth)*4/60):
		return fmt.Sprintf("%.6g for %.6g in hour %d", o.used[worst], s.truth[worst], worst)
	case math.Abs(got-want) > 0.01*want || len(o.used) < hours/10:
		return fmt.Sprintf("%.6g for %.6g in all", got, want)
	}
	return ""
}

func (o *outcome) describe(d device, s *site) string {
	switch wrong := o.wrong(d, s); {
	case o.refused:
		return "refused"
	case wrong == "" && len(o.warnings) == 0:
		return "right"
	case wrong == "":
		return "right, but warned"
	case len(o.warnings) == 0:
		return "WRONG IN SILENCE: " + wrong
	default:
		return "warned: " + wrong
	}
}

// specOf writes a spec with the usual settings and others.
func specOf(others ...settings) string {
	all := maps.Clone(usual)
	for _, s := range others {
		maps.Copy(all, s)
	}
	within := map[string]string{"source": "topics: site, format: json, time: t"}
	var top []string
	for _, path := range slices.Sorted(maps.Keys(all)) {
		switch object, name, ok := strings.Cut(path, "."); {
		case !ok:
			top = append(top, path+": "+all[path])
		case name == "empty":
			within[object] += ", empty: " + all[path]
		default:
			within[object] += fmt.Sprintf(", %s: %q", name, all[path])
		}
	}
	for _, object := range slices.Sorted(maps.Keys(within)) {
		top = append(top, object+": {"+strings.TrimPrefix(within[object], ", ")+"}")
	}
	return "pipelines: {site: {" + strings.Join(top, ", ") + "}}"
}

func evaluateSite(t *testing.T, s *site, others ...settings) *outcome {
	o := &outcome{used: map[int]float64{}}
	err := Run(t.Context(), []*planner.Plan{testkit.Parsed(t, specOf(others...))}, Options{
		Name: "site", Input: strings.NewReader(s.lines()), Flush: func() error { return nil }, Log: slog.New(slog.DiscardHandler),
		Result: func(r *results.Record) error {
			result := map[string]any{}
			for i, name := range r.Names {
				if v, err := strconv.ParseFloat(fmt.Sprint(r.Values[i]), 64); err == nil {
					result[name] = v
				}
			}
			o.add(result)
			o.marks = append(o.marks, r.Warnings...)
			return nil
		},
		Note: func(e spec.Error) { o.note(e.Msg) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func (o *outcome) note(line string) {
	if strings.Contains(line, "warning") {
		o.warnings = append(o.warnings, line)
	}
}

// byProgram evaluates a site with the program of -beside.
func (d device) byProgram(t *testing.T, s *site) *outcome {
	path := filepath.Join(t.TempDir(), "site.yaml")
	if err := os.WriteFile(path, []byte(specOf(d.settings)), 0o644); err != nil {
		t.Fatal(err)
	}
	var notes strings.Builder
	cmd := exec.CommandContext(t.Context(), *beside, "eval", "-f", path, "--format", "json", "-")
	cmd.Stdin, cmd.Stderr = strings.NewReader(s.lines()), &notes
	out, err := cmd.Output()
	o := &outcome{used: map[int]float64{}, refused: err != nil}
	o.note(notes.String())
	for line := range bytes.Lines(out) {
		var result map[string]any
		if err := json.Unmarshal(line, &result); err != nil {
			t.Fatal(err)
		}
		o.add(result)
	}
	return o
}
