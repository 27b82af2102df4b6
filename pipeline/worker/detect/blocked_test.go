package detect

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
)

func TestRejoiningDoesNotRepairABlockedShard(t *testing.T) {
	var b Blocked
	check := func(when string, stopped []engine.Hold, wantChange bool, want ...string) {
		t.Helper()
		found, changed := b.Check(stopped)
		wantFindings(t, when, found, want...)
		if changed != wantChange {
			t.Errorf("%s: changed is %t", when, changed)
		}
	}
	denied := []engine.Hold{{Shard: "a", Sink: "out", Reason: "writes are denied"}}
	check("at first", nil, false)
	check("after a refusal", denied, true, "writes are denied")
	check("a step later", denied, false)

	b.Joined()
	b.Follow(&engine.Status{Joined: true}, time.Second)
	check("just after rejoining", nil, false)
	b.Follow(&engine.Status{Joined: true, Shards: []engine.ShardStatus{{Replaying: true}}}, time.Minute)
	check("during the replay", nil, false)
	b.Follow(&engine.Status{Joined: true}, time.Minute)
	check("after the replay", nil, true)

	check("after another refusal", denied, true, "writes are denied")
	b.Joined()
	check("when the new membership is refused too", denied, false)
	check("when it has written", nil, true)
}
