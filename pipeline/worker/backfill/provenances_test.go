package backfill

import (
	"maps"
	"math/rand/v2"
	"testing"
)

func TestProvenancesBehaveLikeAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var got provenances
	want := map[resultID]provenance{}
	for step := range int64(20 * provenancesPerBlock) {
		id := resultID{hash: random.Uint64N(4 * provenancesPerBlock)}
		wanted, isWanted := want[id]
		if found, exists := got.lookUp(id); found != wanted || exists != isWanted || got.has(id) != isWanted {
			t.Fatalf("step %d: got %+v, %t, want %+v, %t", step, found, exists, wanted, isWanted)
		}
		if random.IntN(4) == 0 {
			got.remove(id)
			delete(want, id)
			continue
		}
		var next provenance
		next.Count = step
		got.set(id, next)
		want[id] = next
	}
	if all := maps.Collect(got.all()); !maps.Equal(all, want) {
		t.Errorf("got %v, want %v", all, want)
	}
}
