package preflight

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// creationAnswers is a cluster that answers the validation of each topic with a fixed error.
type creationAnswers struct {
	Cluster
	errs map[string]error
}

func (c creationAnswers) ValidateCreation(_ context.Context, name string, _ kmsg.CreateTopicsRequestTopic) (cluster.Settings, error) {
	return cluster.Settings{Err: c.errs[name]}, nil
}

func TestTimeoutOfOneSinkDoesNotHideARefusedRollup(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: sales, window: 1d, rollups: 2d, operations: sum, sink: out}}")
	brokers := creationAnswers{errs: map[string]error{"out": kerr.RequestTimedOut, "out-2d": kerr.PolicyViolation}}
	name, err := ValidateNewSinks(t.Context(), brokers, plan, []string{"out", "out-2d"}, cluster.RefusesSetting)
	if name != "out-2d" || !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("got %q and %v, want the refusal of out-2d", name, err)
	}
}
