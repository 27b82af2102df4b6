package importspec

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"
)

func environment(pairs ...string) Env {
	return func(name string) (string, bool) {
		for _, pair := range pairs {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value, true
			}
		}
		return "", false
	}
}

// Python's re.match takes a name if the pattern matches at its start.
func TestWholeName(t *testing.T) {
	names := []string{"a", "ab", "abc", "b", "ba", "a.b", "a..", "A", "cab"}
	for _, pattern := range []string{"", "^", "a", "^a", "a$", "^a$", "a|b$", "^(a|c)b?$", "a.*", `a\.*`, "(?i)a$", "a[|]?b", ".*b$", "a.*?", `a\$`} {
		converted, err := wholeName(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			want := regexp.MustCompile("^(?:" + pattern + ")").MatchString(name)
			if got := regexp.MustCompile("^(?:" + converted + ")$").MatchString(name); got != want {
				t.Errorf("%q as %q matches %q: %v", pattern, converted, name, got)
			}
		}
	}
	if got, _ := wholeName(`a{,2}\Z`); got != "a{0,2}" {
		t.Errorf("Python's own syntax gives %q", got)
	}
}

func TestLoginsAreLeftOut(t *testing.T) {
	r, err := FromEnvironment(environment("TOPIC_REGEX=a", "KAFKA_BROKER_URL=kafka://me:hidden@one;kafka://two:9093", "SCHEMA_REGISTRY_URL=https://me:hidden@three/api"))
	if err != nil || strings.Contains(r.Spec, "hidden") || len(r.Notes) != 2 ||
		!strings.Contains(r.Spec, `["one:9092", "two:9093"]`) || !strings.Contains(r.Spec, `source: "https://three/api"`) {
		t.Errorf("%v\n%s", err, r.Spec)
	}
}

func TestEncodings(t *testing.T) {
	const text = "aggregated_topics:\n- name: b\n  window_aggregation: {}\n  filter: {source_topics: [{name: a, fields: [x]}]}\n"
	want, err := FromFile("f", strings.NewReader(text), environment())
	if err != nil {
		t.Fatal(err)
	}
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for _, saved := range []string{"\ufeff" + text, strings.ReplaceAll(text, "\n", "\r\n"), string(wide), "---\n" + text + "---\n"} {
		if got, err := FromFile("f", strings.NewReader(saved), environment()); err != nil || got.Spec != want.Spec {
			t.Errorf("%q: %v\n%s", saved, err, got.Spec)
		}
	}
}

func TestAliasesAreBounded(t *testing.T) {
	many := func(item string) string { return "[" + strings.Repeat(item+",", 300) + "]" }
	text := fmt.Sprintf("s: &s {name: a, fields: %s}\nt: &t {name: b, filter: {source_topics: %s}}\naggregated_topics: %s", many("x"), many("*s"), many("*t"))
	if _, err := FromFile("f", strings.NewReader(text), environment()); err == nil || !strings.Contains(err.Error(), "with its aliases") {
		t.Errorf("%.200v", err)
	}
}
