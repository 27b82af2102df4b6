package kafka

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/aggrun/aggrun/spec"
)

// registries are those of a plan. Plain JSON has none.
type registries struct {
	source []*registry.Client // by source of the plan, and then that of window.from
	sink   *registry.Client
	keys   *registry.Client // of Avro keys beside plain JSON; nil: none is given, or needed
}

func (r registries) all() []*registry.Client { return append(slices.Clone(r.source), r.sink, r.keys) }

func (r registries) schemas(plan *planner.Plan) *cluster.Schemas {
	return cluster.NewSchemas(plan, r.source, r.sink, r.keys)
}

// registries finds the registries of a plan's sources and sink.
func (cfg Config) registries(plan *planner.Plan) (r registries, err error) {
	if r.sink, err = cfg.registry(plan.Spec.Sink.NeedsRegistry(), spec.SinkRegistry); err != nil {
		return r, err
	}
	for _, s := range plan.Spec.AllSources() {
		source, err := cfg.registry(s.NeedsRegistry(), s.Registry)
		if err != nil {
			return r, err
		}
		r.source = append(r.source, source)
	}
	readsKeys := func(s *planner.Source) bool {
		return !s.Spec.NeedsRegistry() && s.Spec.Key == "" && s.ReadsKey()
	}
	if cfg.Registries[spec.SourceRegistry] != "" && slices.ContainsFunc(planner.Open(plan).Sources, readsKeys) {
		r.keys, err = cfg.common.registry(cfg, spec.SourceRegistry)
	}
	return r, err
}

// hasRegistries reports whether each registry that a plan needs is given.
func (cfg Config) hasRegistries(plan *planner.Plan) bool {
	_, err := cfg.registries(plan)
	return err == nil
}

// registry returns the registry of a name, or nil if it is not needed.
func (cfg Config) registry(needed bool, name string) (*registry.Client, error) {
	const plain = "topics of plain JSON need none: say format: json in the source"
	switch {
	case !needed:
		return nil, nil
	case cfg.Registries[name] != "":
		return cfg.common.registry(cfg, name)
	case name == spec.SinkRegistry:
		return nil, stream.Stopf("there is no sink registry: give registries.sink in the spec, or --sink-registry; it can be the same as the source registry; %s", plain)
	}
	return nil, stream.Stopf("no registry is named %q: give registries.%[1]s in the spec, or --%[1]s-registry; %s", name, plain)
}
