package kafka

import (
	"strings"
	"testing"
)

// The script specfindings.txtar of cmd/aggrun expects the same warnings from vet, plan, eval and test.
func TestWorkerLogsWhatIsWrongWithItsSpec(t *testing.T) {
	const text = `pipelines: {p: {window: 1m, aggregates: {total: sum(amount)}, max_groups: 5,
  source: {topics: sales, format: json, where: "amount > 0 && hash(shop) % 2 == 0", expect: amount != nil}}}`
	virtually(func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"sales": 1})
		log, err := w.runLogged(text)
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
