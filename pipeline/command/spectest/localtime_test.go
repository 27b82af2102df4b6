package spectest

import "testing"

func TestLocalTime(t *testing.T) {
	enter(t, "testdata/localtime.txtar")
	match(t, outcomeOf(t, Options{}, "local.yaml"), `^15 passed, 0 failed$`)
}
