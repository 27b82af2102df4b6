package eval

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// These tests take the advice out of a message, paste it into the spec, and check the results.

var inBackticks = regexp.MustCompile("`[^`]*`")

// adviceIn returns what some notes advise to write.
func adviceIn(t *testing.T, notes string) string {
	t.Helper()
	found := inBackticks.FindAllString(notes, -1)
	if found == nil {
		t.Fatalf("there is no advice in %q", notes)
	}
	return strings.ReplaceAll(strings.Join(found, ", "), "`", "")
}

func TestAdviceTakesEveryElementOfALongArray(t *testing.T) {
	short := `{"t":1704067200,"x":1,"w":[1]}` + "\n"
	input := short + `{"t":1704067201,"x":1,"w":[` + strings.Repeat("1,", 1023) + "7]}\n"
	for fields, says := range map[string]string{
		`"*"`:                   "w[:] are not aggregated",
		`["w[0:500]"]`:          "leave out 524 of 1024 in w[]",
		`[x, "w[0:8]", "w[9]"]`: "leave out 1015 of 1024 in w[]",
	} {
		_, notes := evaluateFields(t, fields, "", input)
		if !strings.Contains(notes, says) {
			t.Errorf("%s: got %q, want %q", fields, notes, says)
			continue
		}
		advised := strings.TrimPrefix(adviceIn(t, notes), "fields: ")
		rows, notes := evaluateFields(t, advised, "", input)
		if !strings.Contains(rows, "mean_w_each=["+strings.Repeat("1,", 1023)+"7]") || notes != "" {
			t.Errorf("%s: got %.200q and %q", advised, rows, notes)
		}
	}
	for _, fields := range []string{`["w[3]"]`, `["w[0:8]", "w[*]"]`, `["w[0:2]", "*[:]"]`} {
		if _, notes := evaluateFields(t, fields, "", input); notes != "" {
			t.Errorf("%s: %s", fields, notes)
		}
	}
}

func TestAdviceForPi(t *testing.T) {
	const input = `{"t":1704067200,"h":0.25}` + "\n" + `{"t":1704067201,"h":6.033185307179586}` + "\n"
	for _, c := range []struct{ source, settings, want string }{
		{"t", `aggregates: {m: "round(mean(h > pi ? h - 2 * pi : h) * 1000)"}`, "count=2 m=0\n"},
		{"t", "aggregates: {m: floor(max(h / PI) + min(2 * PI)), n: count_if(h < PI)}", "count=2 m=8 n=1\n"},
		{"t, where: h > pi", "operations: count", "count=1 count_h=1\n"},
	} {
		run := func(paste *strings.Replacer) (rows, notes string) {
			rows, notes, err := evaluateWith(t.Context(), t, paste.Replace(c.source), "window: 1m, "+paste.Replace(c.settings),
				strings.NewReader(input))
			if err != nil {
				t.Fatalf("%s: %v", c.settings, err)
			}
			return rows, notes
		}
		_, notes := run(strings.NewReplacer())
		if strings.Count(notes, "[field-not-seen]") != 1 || !strings.Contains(notes, "warning: wind: No record has had a value for ") {
			t.Errorf("%s: %q", c.settings, notes)
			continue
		}
		advised := adviceIn(t, notes)
		if rows, notes := run(strings.NewReplacer("pi", advised, "PI", advised)); rows != c.want || strings.Contains(notes, "warning") {
			t.Errorf("%s: got %q and %q, want %q", advised, rows, notes, c.want)
		}
	}
}

func TestFieldThatIsCalledPi(t *testing.T) {
	late := strings.Repeat(first+"\n", 5000) + `{"t":1704067221,"speed":1,"pi":2}`
	for formula, input := range map[string]string{"sum(speed * pi)": late, "sum(speed * (pi ?? 1))": jsonl, "count(pi)": jsonl} {
		if _, notes, err := evaluate(t, fmt.Sprintf("window: 1m, aggregates: {m: %q}", formula), input); notes != "" || err != nil {
			t.Errorf("%s: %q, %v", formula, notes, err)
		}
	}
}

func TestAlwaysNullNamesTheAbsentField(t *testing.T) {
	f := func(source, aggregates, input, want string) {
		t.Helper()
		_, notes, err := evaluateWith(t.Context(), t, "t"+source, "window: 1m, aggregates: {"+aggregates+"}", strings.NewReader(input))
		if err != nil || !strings.Contains(notes, want) {
			t.Errorf("%s: got %q and %v, want %q", aggregates, notes, err, want)
		}
	}
	const named = "total is null in all results, and no record has a value for energy. "
	f("", "total: sum(energy)", jsonl, named)
	f("", "total: sum(energy)", "t,speed\n1704067200,3\n", named)
	f("", "other: count(price), n: count(energy), total: sum(speed * energy)", jsonl, named)
	f(", derive: {kwh: energy / 1000, twice: 2 * kwh}", "total: sum(twice)", jsonl, named)
	f(", map: {energy: e}", "total: sum(e)", jsonl, named)
	f("", "total: sum(energy * price)", jsonl, "no record has a value for energy, price. ")
	f("", "total: sum(sqrt(-speed))", jsonl, "total is null in all results. Check the field names and the formula.")

	if rows, notes, _ := evaluate(t, "window: 1m, aggregates: {total: sum(speed)}", jsonl); rows != "count=2 total=12\n" || notes != "" {
		t.Errorf("with the right name: %q, %q", rows, notes)
	}
}

func TestRowsOfUnitsAreNoBadRecords(t *testing.T) {
	const (
		top      = "t,site,speed\nTS,,m/s\n,,Avg\n"
		data     = "1704067220,Zürich,9\n1704067200,Zürich,3\n"
		skipping = "saved: lines 2, 3 have neither a time nor a number, so they were skipped as rows of units\n"
	)
	if rows, notes, err := evaluate(t, gusts+", on_error: fail", top+data); rows != gust || notes != skipping || err != nil {
		t.Errorf("got %q, %q, %v", rows, notes, err)
	}
	for _, bad := range []string{"1704067200,Zürich,ERR", "soon,Zürich,5", ",Zürich,5", ",Zürich,N/A"} {
		_, notes, err := evaluate(t, gusts, top+bad+"\n"+data)
		if !strings.Contains(notes, skipping) || !strings.Contains(notes, "1 bad: line 4") || err != nil {
			t.Errorf("%s: got %q, %v", bad, notes, err)
		}
	}
}
