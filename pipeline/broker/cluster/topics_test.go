package cluster

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

// One pipeline calls List, and before it gets its turn, a second one lists the topics and a third one calls Forget.
// The first must not take the forgotten list for the answer that it has waited for.
func TestListThatForgetOvertakesAsksAgain(t *testing.T) {
	w := newWorld(t, kfake.SeedTopics(1, "a"))
	if _, err := w.client.List(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	w.client.listed = time.Now().Add(time.Hour) // This puts the listing after the arrival of the next caller.
	w.client.Forget()

	topics, err := w.client.List(t.Context(), 0)
	if err != nil || !topics.Has("a") {
		t.Errorf("got the topics %v and the error %v, want the topic a", topics.Names(), err)
	}
}
