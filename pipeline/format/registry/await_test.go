package registry

import (
	"testing"
	"testing/synctest"
	"time"
)

// However many ids do not exist, all waits together take twice as long as one, and little after that.
func TestPatience(t *testing.T) {
	var p patience
	all := time.Duration(0)
	for range 1000 {
		left := p.left(10 * time.Second)
		if all += left; all == left && left != 10*time.Second {
			t.Errorf("the first wait takes %v", left)
		}
		p.spend(left)
	}
	if all < 19*time.Second || all > 21*time.Second {
		t.Errorf("all waits take %v", all)
	}
	p.at = p.at.Add(-time.Hour)
	if left := p.left(10 * time.Second); left != 10*time.Second {
		t.Errorf("an hour later, a wait takes %v", left)
	}
}

// Hundreds of topics that wait together would otherwise leave no patience for days.
func TestWaitsAtTheSameTimeCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p patience
		most := p.left(10 * time.Second)
		for range 400 {
			p.spend(p.uncounted(most))
		}
		if left := p.left(most); left != most/2 {
			t.Errorf("the next wait takes %v", left)
		}
		time.Sleep(time.Second)
		if counted := p.uncounted(3 * time.Second); counted != time.Second {
			t.Errorf("%v count of a wait that ends a second later", counted)
		}
	})
}
