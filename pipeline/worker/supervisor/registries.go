package supervisor

import (
	"errors"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
)

// registries holds the schema registry clients of a plan. A client is nil where the format needs no registry.
type registries struct {
	source []*registry.Client // one for each source of the plan, followed by one for window.from
	sink   *registry.Client
	keys   *registry.Client // for Avro keys of records whose values need no registry; nil if not configured or needed
}

func (r registries) all() []*registry.Client { return append(slices.Clone(r.source), r.sink, r.keys) }

func (r registries) schemas(plan *planner.Plan) *cluster.Schemas {
	return cluster.NewSchemas(plan, r.source, r.sink, r.keys)
}

// registries finds the registries of a plan's sources and sink.
func (cfg Config) registries(plan *planner.Plan) (r registries, err error) {
	if r.sink, err = cfg.registryOf(&plan.Spec, plan.Spec.Sink.NeedsRegistry(), spec.SinkRegistry); err != nil {
		return r, err
	}
	for _, s := range plan.Spec.AllSources() {
		source, err := cfg.registryOf(&plan.Spec, s.NeedsRegistry(), s.Registry)
		if err != nil {
			return r, err
		}
		r.source = append(r.source, source)
	}
	readsKeys := func(s *planner.Source) bool {
		return !s.Spec.NeedsRegistry() && s.Spec.Key == "" && s.ReadsKey()
	}
	if cfg.Registries[spec.SourceRegistry] != "" && slices.ContainsFunc(plan.Sources, readsKeys) {
		r.keys, err = cfg.common.registry(cfg, spec.SourceRegistry)
	}
	return r, err
}

// Registry returns the client for the named registry, or nil if needed is false. It returns a Stop if the registry is
// needed but not configured.
func (cfg Config) Registry(needed bool, name string) (*registry.Client, error) {
	switch {
	case !needed:
		return nil, nil
	case cfg.Registries[name] != "":
		return cfg.common.registry(cfg, name)
	case name == spec.SinkRegistry:
		return nil, stream.Stopf("no schema registry is configured for the results. Set registries.sink in the spec or " +
			"pass --sink-registry, which may be the same URL as the source registry")
	}
	return nil, stream.Stopf("the schema registry %q is not configured. Set registries.%[1]s in the spec, or pass "+
		"--%[1]s-registry", name)
}

// registryOf is like Registry, but gives better advice if the registry is not configured. The usual cause is a plain
// JSON source whose format was left out. That also explains a missing sink registry, because results default to JSON if
// no source needs a registry.
func (cfg Config) registryOf(p *spec.Pipeline, needed bool, name string) (*registry.Client, error) {
	client, err := cfg.Registry(needed, name)
	if err == nil || cfg.Registries[name] != "" {
		return client, err
	}
	for _, s := range p.AllSources() {
		if s.Format == "" && (s.Registry == name || name == spec.SinkRegistry && p.Sink.Format == "") {
			return nil, stream.Stopf("%s has no format, so it needs a schema registry, but %[3]v. If its records are plain "+
				"JSON, write %[2]s instead",
				s.Path, p.Advise(advice.Set(s.Path+".format", string(spec.FormatJSON))), err)
		}
	}
	return nil, err
}

// missingRegistries returns the joined errors of the plans if every one of them lacks a registry. It returns nil if at
// least one plan can run.
func (cfg Config) missingRegistries(plans []*planner.Plan) error {
	var errs []error
	for _, plan := range plans {
		_, err := cfg.registries(plan)
		if err == nil {
			return nil
		}
		errs = append(errs, Named(plan, err))
	}
	return errors.Join(errs...)
}
