package member

import (
	"errors"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Each refusal says what to do. An error that may pass is not a refusal.
func TestWhyRefused(t *testing.T) {
	for _, r := range refusals {
		if why := whyRefused("x", r.err); !strings.Contains(why.Reason, "topic x") || !strings.HasSuffix(why.Reason, r.remedy) || why.All != r.all {
			t.Errorf("%v: %+v", r.err, why)
		}
	}
	for _, err := range []error{kerr.NotLeaderForPartition, kerr.RequestTimedOut, errors.New("x")} {
		if why := whyRefused("x", err); why != (engine.Refusal{}) {
			t.Errorf("%v: %+v", err, why)
		}
	}
}
