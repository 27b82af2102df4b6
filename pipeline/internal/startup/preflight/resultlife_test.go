package preflight

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/spec"
)

func TestShortLived(t *testing.T) {
	f := func(size, retention time.Duration, want bool, more ...string) {
		t.Helper()
		w, values := spec.Window{Size: size, Grace: time.Second}, map[string]string{cluster.RetentionMS: fmt.Sprint(retention.Milliseconds())}
		if more != nil {
			values[more[0]] = more[1]
		}
		if _, got := ShortLived(advice.Commands{}, w, "out", cluster.Settings{Value: values}, true); got != want {
			t.Errorf("windows of %v in a sink with %v: warned is %v", size, values, got)
		}
		values = NewSinkConfig(spec.Pipeline{Window: w}, values[cluster.RetentionMS])
		if line, got := ShortLived(advice.Commands{}, w, "out", cluster.Settings{Value: values}, true); got && retention >= day {
			t.Errorf("windows of %v in a sink that aggrun has created: %v", size, line)
		}
	}
	f(31*day, 7*day, true)
	f(31*day, 16*day, true)
	f(31*day, 17*day, false)
	f(7*day, 7*day, false)
	f(day, day, true)
	f(time.Hour, 20*time.Minute, true)
	f(time.Hour, day, false)
	f(time.Hour, 6*time.Hour, false)
	f(time.Second, time.Second, false)
	f(31*day, -time.Millisecond, false)
	f(31*day, 7*day, false, cluster.CleanupPolicy, "compact")
	f(31*day, 7*day, false, cluster.TimestampType, cluster.LogAppendTime)
}
