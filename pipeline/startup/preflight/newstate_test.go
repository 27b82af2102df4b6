package preflight_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestStateConfigsToTry(t *testing.T) {
	var got []string
	for _, config := range preflight.StateConfigsToTry() {
		got = append(got, config[cluster.CleanupPolicy]+"/"+config[cluster.RetentionMS]+"/"+config[cluster.RetentionBytes])
	}
	var want []string
	for _, ms := range []string{world.DaysMS(14), world.DaysMS(7), world.DaysMS(3), world.DaysMS(2), ""} {
		want = append(want, "delete/"+ms+"/-1", "delete/"+ms+"/")
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJudgeNewStateTopic(t *testing.T) {
	playWithoutCluster(t, "newstate", func(s *scene) {
		f := func(title, ms, size string, reported map[string]string, want ...finding.Code) {
			requested := map[string]string{cluster.RetentionMS: ms, cluster.RetentionBytes: size}
			found, err := preflight.JudgeNewStateTopic("state", requested, cluster.Settings{Value: reported})
			s.record(title, preflight.Report{Findings: found}, err, want)
		}
		f("eight days outlast the offsets", "691200000", "-1", nil)
		f("a millisecond less does not", "691199999", "-1", nil, finding.StateRetention)
		f("two days are the least", "172800000", "-1", nil, finding.StateRetention)
		f("less is an error", "172799999", "-1", nil)
		f("no limit", "-1", "-1", nil)
		f("an unknown retention", "", "-1", nil, finding.StateRetention)
		f("the report of the brokers counts", "1000", "-1", map[string]string{cluster.RetentionMS: "-1"})
		f("a size limit", "-1", "", nil, finding.StateRetention)
	})
}
