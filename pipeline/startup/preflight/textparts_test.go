package preflight_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestPartsThatLinesLack(t *testing.T) {
	playWithoutCluster(t, "textparts", func(s *scene) {
		f := func(title, source, rest string, lines []string, want ...finding.Code) {
			settings := `source: {topics: t, format: text, derive: {user: 'logfmt(value, "user")'}` + source + "}, " + rest
			s.offline(title, settings, examples(lines...), want...)
		}
		const grouped, counted = "group_by: user, aggregates: {n: count()}", "aggregates: {n: count_distinct(user)}"
		f("one line has the part", "", grouped, []string{"a=1", "user=b"})
		f("a group", "", grouped, []string{"a=1", "a=2"}, finding.FieldNotSeen)
		f("another part may be rare", "", counted, []string{"a=1"}, finding.FieldNotSeen)
		f("where needs no such line", `, where: 'value == "b"'`, grouped, []string{"a=1"})
		f("the example passes where", `, where: 'value == "a=1"'`, grouped, []string{"a=1", "a=2"}, finding.FieldNotSeen)
		f("where reads the part", `, where: 'user == "b"'`, "aggregates: {n: count()}", []string{"a=1"}, finding.FieldNotSeen)
		f("a long line is cut", "", grouped, []string{strings.Repeat("123456789 ", 13)}, finding.FieldNotSeen)
		s.offline("the part has a default", `source: {topics: t, format: text, derive: {user: 'logfmt(value, "user") ?? "none"'}}, `+grouped, examples("a=1"))
	})
}
