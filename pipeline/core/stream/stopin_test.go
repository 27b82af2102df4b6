package stream

import (
	"errors"
	"fmt"
	"testing"
)

func TestWithoutTopic(t *testing.T) {
	f := func(err error, topic, want string) {
		t.Helper()
		if got := WithoutTopic(err, topic); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	stop := StopIn(Partition{Topic: "wind", ID: 3}, "offset %d is gone", 7)
	f(stop, "wind", "partition 3: offset 7 is gone")
	f(stop, "rain", "topic wind, partition 3: offset 7 is gone")
	f(fmt.Errorf("%w. Skip it", stop), "wind", "topic wind, partition 3: offset 7 is gone. Skip it")
	f(Stopf("the schema is unusable"), "wind", "the schema is unusable")
	f(errors.New("the broker is down"), "wind", "the broker is down")
}
