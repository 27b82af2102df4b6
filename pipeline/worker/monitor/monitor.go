package monitor

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file keeps a Watch for each pipeline that a process runs.

// Monitor has the watches of the pipelines of a process. The zero value is empty, and it is safe for concurrent use.
type Monitor struct {
	mu        sync.Mutex
	pipelines map[string]*Watch        // by name
	plans     map[string]*planner.Plan // by name
	rejection rejection
}

// Pipelines returns the current status of each pipeline, sorted by name.
func (m *Monitor) Pipelines() []status.Pipeline {
	watches := m.Watches()
	all := make([]status.Pipeline, 0, len(watches))
	for _, w := range watches {
		all = append(all, w.Status())
	}
	slices.SortFunc(all, func(a, b status.Pipeline) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Plan returns the plan of the named pipeline, or nil if there is none.
func (m *Monitor) Plan(name string) *planner.Plan {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.plans[name]
}

// Follow starts reporting the pipelines of plans, and forgets those of ended that have no successor in plans. A
// pipeline that keeps its name across a reload keeps its counts.
func (m *Monitor) Follow(plans, ended []*planner.Plan) {
	for _, p := range plans {
		m.Of(p.Spec.Name)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range ended {
		delete(m.plans, p.Spec.Name)
	}
	if m.plans == nil {
		m.plans = map[string]*planner.Plan{}
	}
	for _, p := range plans {
		m.plans[p.Spec.Name] = p
	}
	for _, p := range ended {
		if m.plans[p.Spec.Name] == nil {
			delete(m.pipelines, p.Spec.Name)
		}
	}
}

// Watches returns the watches of all pipelines, in any order.
func (m *Monitor) Watches() []*Watch {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.pipelines))
}

// Of returns the watch of a pipeline, and creates it if necessary. If m is nil, nobody else can see the watch.
func (m *Monitor) Of(name string) *Watch {
	if m == nil {
		return newWatch(name)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pipelines == nil {
		m.pipelines = map[string]*Watch{}
	}
	if m.pipelines[name] == nil {
		m.pipelines[name] = newWatch(name)
	}
	return m.pipelines[name]
}
