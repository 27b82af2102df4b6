package spectest

import (
	"testing"

	"github.com/aggrun/aggrun/internal/commandapi/testapi"
)

func TestLocalTime(t *testing.T) {
	enter(t, "testdata/localtime.txtar")
	match(t, outcomeOf(t, testapi.TestOptions{}, "local.yaml"), `^15 passed, 0 failed$`)
}
