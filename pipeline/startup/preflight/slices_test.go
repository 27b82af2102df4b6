package preflight

import (
	"regexp"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func TestSliceWarnings(t *testing.T) {
	f := func(want, settings string, sources ...string) {
		t.Helper()
		for i, source := range sources {
			sources[i] = "{topics: t" + strings.Repeat("t", i) + ", format: json, " + source + "}"
		}
		plan := testkit.Parsed(t, "pipelines: {p: {sources: ["+strings.Join(sources, ", ")+"], window: 1m, sink: out, "+
			"aggregates: {n: sum(x)}, "+settings+"}}")
		var lines []string
		for _, found := range sliceWarnings(plan, nil) {
			lines = append(lines, string(found.Code)+": "+found.Message)
		}
		if got := strings.Join(lines, "\n"); !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("%s, %s: got %q, want %q", sources, settings, got, want)
		}
	}
	splits := func(cure string) string { return "slice-splits-groups: .*" + regexp.QuoteMeta(cure) + ".*" }
	const pods = "group_by: [tags.*], without: tags.pod"

	f("", "group_by: a", "where: b > 0")
	f("", "group_by: [a, b]", "where: hash(a) % 2 == 0 && c > 0")
	f("", "group_by: [a, b]", `where: 'hash(lower(a), b ?? 0, "salt") % 2 == 0'`)
	f("", "group_by: low", "where: hash(lower(a)) % 2 == 0, derive: {low: lower(a)}")
	f("", "group_by: a", "where: slice == 0, derive: {slice: hash(low) % 2, low: lower(a)}")
	f("", "group_by: slice", "where: slice == 0, derive: {slice: hash(a) % 2}")
	f("", "group_by: b", "where: hash(a) % 2 == 0, map: {a: b}")
	f("", "group_by: $key", "where: hash($key) % 2 == 0")
	f("", "group_by: a", "where: a > 0, derive: {bucket: hash(b) % 2}")
	f("", pods, "where: hash(tags.service) % 2 == 0")
	f("", pods, "where: hash(labels.service) % 2 == 0, map: {labels: tags}")
	f("", "group_by: a", "where: hash(a) % 2 == 0", "where: hash(b) % 2 == 0, map: {b: a}")

	f(splits("entries of tags.* other than tags.pod"), pods, "where: hash(tags.pod) % 2 == 0")
	f(splits("other than tags.pod"), pods, "where: hash(labels.pod) % 2 == 0, map: {labels: tags}")
	f(splits("use hash(a) in"), "group_by: [a, b], without: b", "where: hash(b) % 2 == 0")
	f(splits("use hash(a, b) in"), "group_by: [a, b, tags.*]", "where: 'hash(a, c) % 2 == 0'")
	f(splits("use hash(low) in"), "group_by: low", "where: hash(a) % 2 == 0, derive: {low: lower(a)}")
	f(splits("use hash(a) in"), "group_by: b", "where: slice == 0, derive: {slice: hash(c) % 2}, map: {a: b}")
	f(splits("use hash(a) in"), "group_by: a", "where: hash($partition) % 2 == 0")
	f(splits("add the hashed fields to group_by"), "idle: 1s", "where: hash(a) % 2 == 0")
	f(splits("sliced by b, but an earlier one by a"), "group_by: [a, b]", "where: hash(a) % 2 == 0", "where: hash(b) % 2 == 0")

	f("", "group_by: a, top: {n: 3, by: n}", "where: a > 0")
	f("top-in-slice: .* top 3 .*", "group_by: a, top: {n: 3, by: n}", "where: hash(a) % 2 == 0")

	const perA = "group_by: [a, b], top: {n: 3, by: n, per: a}"
	const perSite = "group_by: [tags.*], top: {n: 3, by: n, per: tags.site}"
	f("", perA, "where: hash(lower(a)) % 2 == 0")
	f("", perA, "where: a == 0, derive: {a: hash(c) % 2}")
	f("", perA, "where: hash(a) % 2 == 0", "where: hash(c) % 2 == 0, map: {c: a}")
	f("", perSite, "where: hash(labels.site) % 2 == 0, map: {labels: tags}")
	f("", "group_by: [a, tags.*], top: {n: 3, by: n, per: tags.*}", "where: hash(tags.site) % 2 == 0")
	f("top-in-slice: .* top 3 of each a. Hash only .*", perA, "where: hash(b) % 2 == 0")
	f("top-in-slice: .*", perA, "where: 'hash(a, b) % 2 == 0'")
	f("top-in-slice: .*", perA, "where: hash(a) % 2 == 0", "where: b > 0")
	f("top-in-slice: .*", perSite, "where: hash(tags.host) % 2 == 0")
}
