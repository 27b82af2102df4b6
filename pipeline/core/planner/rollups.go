package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// This file compiles rollups. Each is a plan of its own, with the same columns as the first size, so
// that they all take the same batches. What a plan with rollups says about its window, its sink and its
// fingerprint is about the first size.

// compileRollups adds the plans of the further sizes to a plan that has no errors.
func (p *Plan) compileRollups(o Options) error {
	sizes := p.Spec.Sizes()
	for _, size := range sizes[1:] {
		rollup, err := Compile(size, o)
		if err != nil {
			return err
		}
		rollup.shortest, p.Rollups = p.Windows, append(p.Rollups, rollup)
		// Sizes differ only in their window and their sink, so they have the same instances in the same order.
		for i, source := range rollup.Sources {
			source.precomputed = p.Sources[i].precomputed
		}
	}
	for _, size := range p.Sizes() {
		size.MaxOffsets /= len(sizes) // an offset holds the checkpoints of all
	}
	return nil
}

// Sizes returns a plan for each window size: the plan itself, and then those of its rollups.
func (p *Plan) Sizes() []*Plan { return append([]*Plan{p}, p.Rollups...) }

// SizeOf returns the one of Sizes that writes a sink. That is the plan itself unless a rollup does.
func (p *Plan) SizeOf(sink string) *Plan {
	for _, rollup := range slices.Backward(p.Rollups) {
		if rollup.Writes(sink) {
			return rollup
		}
	}
	return p
}

// Alone returns the plans that have one of the window sizes each, and no rollups.
func (p *Plan) Alone() []*Plan {
	if len(p.Rollups) == 0 {
		return []*Plan{p}
	}
	first := *p
	first.Spec.Rollups, first.Rollups = nil, nil
	return append([]*Plan{&first}, p.Rollups...)
}

// Sinks returns the topics that results of a source topic go to, by size.
func (p *Plan) Sinks(topic string) (sinks []string) {
	for _, size := range p.Sizes() {
		sinks = append(sinks, size.Sink(topic))
	}
	return sinks
}

// With returns a copy of the plan in which change has changed each size.
func (p *Plan) With(change func(*Plan)) *Plan {
	copied := *p
	copied.Rollups = slices.Clone(p.Rollups)
	for i, rollup := range p.Rollups {
		copied.Rollups[i] = rollup.With(change)
	}
	change(&copied)
	return &copied
}

// Version is what members of a group compare. Unlike the fingerprint, it tells rollups apart.
func (p *Plan) Version() checkpoint.Fingerprint { return p.Fingerprint.WithRollups(p.Spec) }
