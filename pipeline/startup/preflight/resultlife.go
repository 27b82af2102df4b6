package preflight

import (
	"cmp"
	"maps"
	"strconv"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file decides how long a sink has to keep results. Retention counts from a result's timestamp, which is
// the middle of its window. So the result of a month is 15 days old when it is written.

const (
	day = 24 * time.Hour

	// kafkaRetention is the retention.ms of a broker that does not tell its default.
	kafkaRetention = "604800000"

	// negligibleAge is the age up to which a result counts as fresh. Brokers apply retention only every few minutes.
	negligibleAge = 2 * time.Minute
)

// lengthOf is how long a window is at most. Of spans, only the wait for their end is known.
func lengthOf(w spec.Window) time.Duration {
	if w.Kind() == spec.KindSessions {
		return w.Max
	}
	if w.Timezone != nil && w.Size >= day {
		return sum(w.Size, time.Hour) // clocks are set back
	}
	return w.Longest()
}

// ageOfResults is how old a result is when it is written.
func ageOfResults(w spec.Window) time.Duration { return sum(lengthOf(w)/2+w.Session, w.LeastGrace()) }

// sum adds two durations of a spec without overflowing.
func sum(a, b time.Duration) time.Duration { return time.Duration(stream.Plus(int64(a), int64(b))) }

// WritesOldResults reports whether the age of results matters.
func WritesOldResults(w spec.Window) bool { return ageOfResults(w) > negligibleAge }

// retentionFor returns the retention.ms, in whole hours, that keeps a result for a time after it is written, and
// for at least two windows.
func retentionFor(w spec.Window, after time.Duration) string {
	const hour = 3_600_000
	ms := ageOfResults(w).Milliseconds() + max(after.Milliseconds(), 2*lengthOf(w).Milliseconds())
	return strconv.FormatInt((ms+hour-1)/hour*hour, 10)
}

// NewSinkConfig returns the settings with which a sink of one window size is created. usual is the default of
// retention.ms that the brokers have reported for it, or "".
func NewSinkConfig(p spec.Pipeline, usual string, d Durability) map[string]string {
	config := map[string]string{cluster.RetentionMS: cmp.Or(usual, d.usual, kafkaRetention)}
	kept, limited := cluster.Settings{Value: config}.Retention()
	_, isInSpec := p.Sink.Config[cluster.RetentionMS]
	needsMore := d.unlimited || d.retention > kept || d.history > 0 || WritesOldResults(p.Window)
	if isInSpec || !limited || !needsMore {
		return p.Sink.Config
	}
	maps.Copy(config, p.Sink.Config)
	config[cluster.RetentionMS] = "-1"
	if !d.unlimited {
		config[cluster.RetentionMS] = retentionFor(p.Window, sum(max(kept, d.retention), d.history))
	}
	return config
}

// ShortLived returns the warning of a sink that keeps results for less than a day because of their window. A
// retention that is that short anyway is the user's choice, unless the window takes most of it.
func ShortLived(commands advice.Commands, w spec.Window, sink string, settings cluster.Settings, exists bool) (_ finding.Finding, found bool) {
	kept, limited := settings.Expiry()
	age := ageOfResults(w)
	isCause := kept >= day && age > time.Hour || age > kept/2
	if !limited || !WritesOldResults(w) || kept-age >= day || !isCause {
		return finding.Finding{}, false
	}
	enough := retentionFor(w, max(kept, day))
	action := "Set retention.ms in sink.config to " + enough + ", or remove it."
	if exists {
		action = "To keep them longer, run `" + commands.AlterTopic(sink, cluster.RetentionMS+"="+enough) + "`."
	}
	f := finding.New(finding.ResultsShortLived, "The broker will remove results from sink %s less than a day after "+
		"they are written. Its retention of %s counts from the middle of a result's window, which is already %s ago "+
		"when the result is written. %s", sink, words.Duration(kept), roughly(age), action)
	return f.On(sink).With("sink", sink, "retention", kept, "age_when_written", age), true
}

// warnOfShortLived checks the sinks of one window size.
func (c *check) warnOfShortLived(all Topics) {
	for _, shared := range all.BySink() {
		sink := c.report.Sinks[shared[0].Sink]
		path := "sink.config"
		if sink.Exists {
			path = "sink.topic"
		}
		if f, found := ShortLived(c.Commands, c.plan.Spec.Window, sink.Name, c.settingsOf(sink), sink.Exists); found {
			c.warn(path, f)
		}
	}
}

// settingsOf returns the settings of a sink. For a new one, these are only those in the spec, because the retention
// that aggrun chooses needs no check.
func (c *check) settingsOf(sink *Sink) cluster.Settings {
	if sink.Exists {
		return sink.Settings
	}
	return cluster.Settings{Value: c.plan.Spec.Sink.Config}
}
