package preflight

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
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
		values = NewSinkConfig(spec.Pipeline{Window: w}, values[cluster.RetentionMS], Durability{})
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

// A new sink keeps a result for the usual time after it is written, and for at least two windows, in whole hours.
func TestRetentionOfANewSink(t *testing.T) {
	hours := func(n int64) string { return fmt.Sprint(n * time.Hour.Milliseconds()) }
	for name, c := range map[string]struct {
		window      spec.Window
		config      map[string]string
		usual, want string
	}{
		"results of two minutes ago":  {window: spec.Window{Size: 4 * time.Minute}},
		"older ones":                  {window: spec.Window{Size: 4 * time.Minute, Grace: 1}, want: hours(7*24 + 1)},
		"the default of the brokers":  {window: spec.Window{Size: day}, usual: hours(72), want: hours(12 + 72)},
		"two windows are longer":      {window: spec.Window{Size: day}, usual: hours(1), want: hours(12 + 48)},
		"a day can have 25 hours":     {window: spec.Window{Size: day, Timezone: time.UTC}, usual: hours(1), want: hours(13 + 50)},
		"the brokers have no limit":   {window: spec.Window{Size: day}, usual: "-1"},
		"the spec has its own choice": {window: spec.Window{Size: day}, config: map[string]string{cluster.RetentionMS: "5"}, want: "5"},
	} {
		config := NewSinkConfig(spec.Pipeline{Window: c.window, Sink: spec.Sink{Config: c.config}}, c.usual, Durability{})
		if got := config[cluster.RetentionMS]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestBoundsOfShortLived(t *testing.T) {
	for _, c := range []struct {
		size, retention time.Duration
		want            bool
	}{
		{2 * day, 2 * day, false}, // Results last for a day.
		{2 * day, 2*day - time.Millisecond, true},
		{2 * time.Hour, day, false}, // The window takes only an hour.
		{2*time.Hour + time.Second, day, true},
		{4 * time.Hour, day - time.Millisecond, false}, // The retention is less than a day anyway.
		{4 * time.Hour, 4 * time.Hour, false},          // The window takes half of it.
		{4 * time.Hour, 4*time.Hour - time.Millisecond, true},
	} {
		settings := cluster.Settings{Value: map[string]string{cluster.RetentionMS: fmt.Sprint(c.retention.Milliseconds())}}
		if _, got := ShortLived(advice.Commands{}, spec.Window{Size: c.size}, "out", settings, true); got != c.want {
			t.Errorf("windows of %v in a sink that keeps %v: warned is %t", c.size, c.retention, got)
		}
	}
}
