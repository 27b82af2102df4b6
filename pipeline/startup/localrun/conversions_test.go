package localrun

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// wantConversion tries a pipeline on records of JSON. It expects one finding with a code and a text, or none if want is "".
func wantConversion(t *testing.T, code finding.Code, source, settings, want string, values ...string) {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1m, "+settings+", source: {topics: t, format: json, "+source+"}}}")
	now := time.Unix(1700000000, 0)
	topic := Topic{Name: "t", Partitions: 1}
	for i, value := range values {
		topic.Records = append(topic.Records, &kgo.Record{Topic: "t", Offset: int64(i), Timestamp: now, Value: []byte(value)})
	}
	serde := records.New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	outcome, err := Run(t.Context(), plan, Input{Topics: []Topic{topic}, Serde: serde, Now: now})
	if err != nil || outcome.Bad > 0 {
		t.Fatalf("%s, %s: got %+v, %v", source, settings, outcome, err)
	}
	var got []string
	for _, f := range outcome.Symptoms {
		if f.Code == code {
			got = append(got, f.Message)
		}
	}
	if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
		t.Errorf("%s, %s: got %q, want %q", source, settings, got, want)
	}
}

func TestUnreadStrings(t *testing.T) {
	f := func(source, aggregate, want string) {
		t.Helper()
		wantConversion(t, finding.StringsUnread, source, "aggregates: {a: '"+aggregate+"'}", want,
			`{"kind":"good","s":"0.250","all":["1","2"],"at":"2023-11-14"}`,
			`{"kind":"good","s":"-","all":[],"at":"0001-01-01T00:00:00Z"}`,
			`{"kind":"good","s":true,"at":"0000-00-00 00:00:00"}`,
			`{"kind":"unit","s":"12ms","all":["3x","4"],"at":"the 14th"}`,
			`{"kind":"list","s":"5.000, 0.250"}`)
	}
	const unit, list = `"12ms" (offset 3 `, `"5.000, 0.250" (offset 4 `
	// Each expression has the same finding with the call in its place, and through one or two derived fields.
	for aggregate, want := range map[string]string{
		`max(N)`:                            unit,
		`max(N * 2 + N)`:                    unit,
		`count_if(N > 1)`:                   unit,
		`max_by(kind, N)`:                   unit,
		`max(other ?? N)`:                   unit,
		`max(N ?? duration(s) ?? 0)`:        "",
		`max(N ?? 0)`:                       "",
		`max(N ?? other)`:                   "",
		`max((N * 2) ?? 0)`:                 "",
		`max((N > 1 ? 1 : 2) ?? 0)`:         unit,
		`max(duration(s) ?? N)`:             list,
		`count_if(N == nil)`:                "",
		`max(N != nil ? N : 0)`:             "",
		`max(kind == "good" ? N : nil)`:     "",
		`max(kind == "unit" ? 0 : N)`:       list,
		`count_if(kind == "good" && N > 1)`: "",
		`count_if(N > 1 || kind == "unit")`: list,
		`sum(len(all[*]) * N)`:              unit,
	} {
		f("", strings.ReplaceAll(aggregate, "N", "number(s)"), want)
		f("derive: {N: number(trim(s))}", aggregate, want)
		f("derive: {m: number(s), N: m + 1}", aggregate, want)
	}
	f("derive: {m: 'number(s) > 1 ? 1 : 2'}", "max(m ?? 0)", unit)
	f("derive: {m: 'number(s) ?? 0'}", "max(m)", "")
	f("derive: {unused: number(s)}", "count()", "")
	f("where: number(s) > 0", "count()", unit)
	f(`where: kind != "unit"`, "max(number(s))", list)
	f("derive: {m: number(s)}, where: m != nil", "max(m)", "")
	f("derive: {m: number(s)}, unique: m", "count()", unit)
	f("expect: number(s) > 0", "count()", "")
	f("", "sum(number(all[*]))", `"3x" (offset 3 `)
	f("", "max(number(s))", "`duration(s)`")
	f("", "max(duration(s))", `"0.250" (offset 0 `)
	f("", "max(epoch(at) - $time)", `"the 14th"`)
	f("", `count_if(epoch(at) > $time)`, `"the 14th"`)
	f("", `count_if((epoch(at) > $time) ?? false)`, "")
	f("", `max((epoch(at) ?? $time) - $time)`, "")
	f("derive: {m: epoch(at)}", "count_distinct(m)", `"the 14th"`)
	f("", `max(epoch(at, "%d.%m.%Y"))`, `"2023-11-14"`)
}

func TestRoundedIntegers(t *testing.T) {
	const id, counts = "1700000000000000001", "aggregates: {a: count()}"
	f := func(source, settings, want string) {
		t.Helper()
		source = "derive: {id: number(s), parity: id % 2}, " + source
		wantConversion(t, finding.IntegersRounded, source, settings, want, `{"s":"`+id+`","x":1}`)
		wantConversion(t, finding.IntegersRounded, source, settings, want, `{"s":`+id+`,"x":1}`)
		wantConversion(t, finding.IntegersRounded, source, settings, "", `{"s":"1700000000000000000","x":1}`, `{"s":"1.7e18","x":1}`)
	}
	f("", "group_by: id, "+counts, id)
	f("", "series: id, aggregates: {a: increase(x)}", id)
	f("unique: id", counts, id)
	f("where: id != 1700000000000000000", counts, id)
	f("where: id % 2 == 1", counts, id)
	f("", "aggregates: {a: count_distinct(id)}", id)
	f("", "aggregates: {a: 'count_distinct(number(s) ?? 0)'}", id)
	f("", "aggregates: {a: last(string(id))}", id)
	f("", "aggregates: {a: max(id - x)}", id)
	f("", "aggregates: {a: max(id / 1e9)}", "")
	f("where: parity == 1", counts, id)
	f("where: hash(id) % 4 == 1", counts, id)
	f("", "aggregates: {a: max((id - x) / 1e6)}", id)
	f("", "aggregates: {a: 'max_by(x, id)'}", id)
	f("", "aggregates: {a: mode(id)}", id)
	f("", "aggregates: {a: mean(id)}", "")
	f("where: id > 0", counts, "")
	f("where: id != nil", counts, "")
	f("where: x == 2", "group_by: id, "+counts, "")
	f("time: {field: id, unit: ns}", counts, "")
	f("", "group_by: s, "+counts, "")
}
