package dashboard

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// reloadMetrics has the name, unit and help of each metric of Reloads.
var reloadMetrics = [...]struct{ name, unit, help string }{
	{"aggrun_last_reload_successful", "0 or 1", "0 if the last spec reload was rejected (in which case the process is still running the previous specs), and 1 otherwise."},
	{"aggrun_specs_loaded_timestamp_seconds", "seconds", "The Unix time at which the running specs were loaded, either at startup or during the last successful reload."},
}

// Reloads has the metrics that tell whether a process runs the specs in its files.
type Reloads struct {
	registry           *prometheus.Registry
	successful, loaded prometheus.Gauge
}

// NewReloads returns the metrics of a process that has loaded its specs at a time.
func NewReloads(loaded time.Time) *Reloads {
	r := &Reloads{registry: prometheus.NewRegistry()}
	for i, gauge := range []*prometheus.Gauge{&r.successful, &r.loaded} {
		*gauge = prometheus.NewGauge(prometheus.GaugeOpts{Name: reloadMetrics[i].name, Help: reloadMetrics[i].help})
		r.registry.MustRegister(*gauge)
	}
	r.Note(nil, loaded)
	return r
}

// Note notes a reload at a time. err is why it was rejected, or nil.
func (r *Reloads) Note(err error, at time.Time) {
	if err != nil {
		r.successful.Set(0)
		return
	}
	r.successful.Set(1)
	r.loaded.Set(float64(at.UnixMilli()) / 1e3)
}

// With returns a gatherer of these metrics and the others.
func (r *Reloads) With(others prometheus.Gatherer) prometheus.Gatherer {
	return separate{others, r.registry}
}
