package preflight_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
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
