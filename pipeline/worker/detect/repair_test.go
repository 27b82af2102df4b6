package detect

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
)

func TestOutagesAreRepairedApart(t *testing.T) {
	var o outage
	for _, c := range []struct {
		after             time.Duration
		add, want         engine.Gap
		topic, wantTopics string
	}{
		{0, engine.Gap{From: 20, To: 30}, engine.Gap{From: 20, To: 30}, "b", "b"},
		{time.Minute, engine.Gap{From: 10, To: 25}, engine.Gap{From: 10, To: 30}, "a", "a b"},
		{2 * time.Hour, engine.Gap{}, engine.Gap{From: 10, To: 30}, "c", "a b"},
		{3 * time.Hour, engine.Gap{From: 70, To: 80}, engine.Gap{From: 70, To: 80}, "b", "b"},
	} {
		o.add(c.add, []string{c.topic}, start.Add(c.after))
		if o.Gap != c.want || strings.Join(o.topics, " ") != c.wantTopics {
			t.Errorf("after %v: %v in %v, want %v in %s", c.after, o.Gap, o.topics, c.want, c.wantTopics)
		}
	}
}
