package preflight_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The script specfindings.txtar of cmd/aggrun expects the same warnings from vet, plan, eval and test.
func TestWorkerLogsWhatIsWrongWithItsSpec(t *testing.T) {
	const text = `pipelines: {p: {window: 1m, aggregates: {total: sum(amount)}, max_groups: 5,
  source: {topics: sales, format: json, where: "amount > 0 && hash(shop) % 2 == 0", expect: amount != nil}}}`
	world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"sales": 1})
		log, err := program.RunLogged(w, text)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"cannot catch a missing amount", "max_groups has no effect", "can differ in hash(shop)"} {
			if strings.Count(log, want) != 1 {
				t.Errorf("the log should say %q once:\n%s", want, log)
			}
		}
	})(t)
}

func TestFindingsOfSettings(t *testing.T) {
	playWithoutCluster(t, "specfindings", func(s *scene) {
		f := s.judging(preflight.SpecFindings)
		ignored := func(n int) []finding.Code { return slices.Repeat([]finding.Code{finding.SettingIgnored}, n) }
		ofOperations := reading("t", "fields: ['*']", "exclude_fields: y", "booleans: true") + ", min_sample_size: 3, small_sample: 'null', sink: {fields: '{field}_{operation}'}"
		f("settings of operations without any", ofOperations, ignored(6)...)
		f("with operations", ofOperations+", operations: max")
		f("small_sample alone", reading("t")+", operations: max, small_sample: 'null'", ignored(1)...)
		f("booleans beside listed fields", reading("t", "fields: [x]", "booleans: true")+", operations: max", ignored(1)...)
		const ofNewTopics = "partitions: 2, replication: 2, config: {retention.ms: 1d}"
		const ofFeatures = ", max_groups: 5, max_samples: 5, dead_letter_topic: lost, updates: {every: 1m}"
		f("settings of features that are off", reading("t", "key: int32")+ofFeatures+", on_error: fail, late: drop, sink: {create: false, "+ofNewTopics+"}", ignored(8)...)
		f("with these features", reading("t", "key: int32")+ofFeatures+", on_error: fail, late: dead_letter, group_by: $key, rollups: [1h], "+
			"aggregates: {n: median(x)}, sink: {"+ofNewTopics+"}")
		f("other uses of them", reading("t", "unique: id")+", max_samples: 5, dead_letter_topic: lost, on_error: dead_letter, late: drop")
		f("a time zone beside epoch", reading("t", "derive: {at: epoch(stamp)}", "time: {field: at, timezone: Europe/Berlin}"), ignored(1)...)
		const zoned = ", timezone: Europe/Berlin}"
		f("time zones beside the epochs of spans", reading("t")+", window: {from: {topic: runs, derive: {a: epoch(from), b: epoch(to)}}, "+
			"start: {field: a"+zoned+", end: {field: b"+zoned+"}", ignored(2)...)
		f("a time zone beside a string", reading("t", "time: {field: at, timezone: Europe/Berlin}"))
		f("where hides what is expected", reading("t", "where: x != nil", "expect: x != nil"), ignored(1)...)
		f("a part of where does", reading("t", `where: 'x != nil && kind == "a"'`, "expect: x != nil"), ignored(1)...)
		extracting := func(pattern string) string {
			return reading("t", `derive: {m: 'extract(line, "`+pattern+`")'}`) + ", group_by: m"
		}
		f("extract ignores a later group", extracting("(a)|(b)"), ignored(1)...)
		f("extract has one group", extracting("(a|b)"))
		f("weeks in days", reading("t")+", window: 7d, rollups: [14d, 4w]", ignored(2)...)
		f("weeks of the calendar", reading("t")+", window: 1w")
		f("seven days from a chosen day", reading("t")+", window: {size: 7d, offset: 3d}")
		f("the last seven days", reading("t")+", window: {size: 7d, advance: 1d}")
	})
}
