package planner_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestErrorsOfEntriesAndHeaders(t *testing.T) {
	by := func(names ...string) func(*spec.Pipeline) { return func(p *spec.Pipeline) { p.GroupBy = names } }
	where := func(text string) func(*spec.Pipeline) { return func(p *spec.Pipeline) { p.Sources[0].Where = text } }
	for want, change := range map[string]func(*spec.Pipeline){
		"tags.* and tags would both be written as tags":               by("tags.*", "tags"),
		"unknown metadata $header.*":                                  by("$header.*"),
		`unknown metadata $header["a-b"]`:                             by(`$header["a-b"]`),
		`write it like $header["device-id"]`:                          where(`$header.device-id == "a"`),
		"Use `number(s)` to convert a header to a number":             where(`$header.gain > 1`),
		"select one header by its name":                               where(`$header != nil`),
		"$header.n is not a field of the record value":                func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"$header.n"} },
		"Write `map: {tags: labels}`, and use `labels.*` in group_by": func(p *spec.Pipeline) { p.Sources[0].Map = map[string]string{"tags.*": "labels"} },
		"device is a single value and has no entries; write `d": func(p *spec.Pipeline) {
			p.GroupBy, p.Sources[0].Map = []string{"device.*"}, map[string]string{"$header.d": "device"}
		},
	} {
		if _, err := planner.Compile(testkit.Sample(change), planner.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// The empty result of a span has null groups, so those of two partitions would have the same key.
func TestEmptySpansNeedOneShard(t *testing.T) {
	for _, empty := range []bool{false, true} {
		p := testkit.Parsed(t, "pipelines: {p: {source: a, window: {from: b, start: s, end: e}, group_by: $partition, shard: partition, operations: sum}}").Spec
		p.Window.Empty = empty
		if _, err := planner.Compile(p, planner.Options{}); (err != nil) != empty || empty && !strings.Contains(err.Error(), "Remove window.empty") {
			t.Errorf("with empty: %v, got %v", empty, err)
		}
	}
}

// Advice follows from what an expression reads, and not from what a message happens to quote.
func TestAdviceOnKeysAndHeaders(t *testing.T) {
	const key, dash, convert = "For a numeric key", "contains a dash", "convert a header"
	for where, want := range map[string]string{
		`$key * 2 > 1`:              key,
		`1 < $key`:                  key,
		`$header.device-id == "a"`:  dash,
		`($header.gain ?? "0") > 1`: convert,
		`x - $header.sent-at > 0`:   dash,
		`-$header.sent-at > 0`:      dash,
		`2 * $header.gain > 0`:      "",
		`"$header.gain" > 1`:        "",
		`"$key is a string" > 1`:    "",
		`$key == (number_of > 1)`:   "",
	} {
		_, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) { p.Sources[0].Where = where }), planner.Options{})
		if err == nil {
			t.Fatalf("%s was accepted", where)
		}
		for _, advice := range []string{key, dash, convert} {
			if strings.Contains(err.Error(), advice) != (advice == want) {
				t.Errorf("%s: got %v, want the advice %q", where, err, want)
			}
		}
	}
}
