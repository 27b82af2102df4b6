package preflight

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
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
	name, err := ValidateNewSinks(t.Context(), brokers, plan, &Report{}, []string{"out", "out-2d"}, cluster.RefusesSetting)
	if name != "out-2d" || !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("got %q and %v, want the refusal of out-2d", name, err)
	}
}

// brokerDefaults reports the same settings for each new topic, and cannot answer for a name that begins with "down".
type brokerDefaults struct {
	Cluster
	settings map[string]string
}

func (b brokerDefaults) ValidateCreation(_ context.Context, name string, _ kmsg.CreateTopicsRequestTopic) (cluster.Settings, error) {
	if strings.HasPrefix(name, "down") {
		return cluster.Settings{Err: kerr.RequestTimedOut}, nil
	}
	return cluster.Settings{Value: b.settings}, nil
}

func TestOrderOfSinkConfigs(t *testing.T) {
	daily := spec.Pipeline{Window: spec.Window{Size: day}}
	brokers := brokerDefaults{settings: map[string]string{cluster.RetentionMS: "259200000", cluster.TimestampBefore: "1000"}}
	const longer, lifted = "302400000", cluster.NoTimestampLimit
	want := []map[string]string{
		{cluster.RetentionMS: longer, cluster.TimestampBefore: lifted},
		{cluster.TimestampBefore: lifted},
		{cluster.RetentionMS: longer},
		{},
	}
	hasConfig := func(t SinkTemplate, config map[string]string) bool { return maps.Equal(t.Config, config) }
	got, err := SinkTemplatesToTry(t.Context(), brokers, daily, Durability{}, []string{"down1", "down2", "out"})
	if err != nil || !slices.EqualFunc(got, want, hasConfig) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
	got, err = SinkTemplatesToTry(t.Context(), brokerDefaults{}, spec.Pipeline{Window: spec.Window{Size: time.Second}}, Durability{}, []string{"out"})
	if err != nil || len(got) != 1 {
		t.Errorf("got %v and %v, want each config once", got, err)
	}
	_, err = SinkTemplatesToTry(t.Context(), brokers, daily, Durability{}, []string{"down1", "down2", "down3", "out"})
	if !errors.Is(err, kerr.RequestTimedOut) || !strings.HasPrefix(err.Error(), "cannot create topic down3: ") {
		t.Errorf("got %v, want the failure of the third name", err)
	}
}
