// Package connection works out the addresses, TLS settings and logins with which a command reaches the brokers and the
// schema registries. A command declares the flags through Flags, and then asks Flags for the result:
//
//	flags, environment, spec -> Flags -> connect.Cluster, connect.Registry
//
// For each setting, a flag overrides the environment, and the environment overrides the spec. This package opens no
// connections; package connect does that.
package connection

import (
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// Env looks up a variable of the environment, as os.LookupEnv does.
type Env = func(string) (string, bool)

// Flags are the flags that say how to reach a cluster and its registries.
type Flags struct {
	Brokers            Addresses
	SourceURL, SinkURL string // of the registries

	kafka            kafkaSettings
	ofSource, ofSink registrySettings
}

// BindAddresses declares the flags for the addresses of the brokers and of these
// registries.
func (c *Flags) BindAddresses(fs *pflag.FlagSet, registries ...string) {
	flags.Under("Connections", fs, func(fs *pflag.FlagSet) {
		c.Brokers.Bind(fs, "addresses of Kafka brokers")
		if slices.Contains(registries, spec.SourceRegistry) {
			fs.StringVar(&c.SourceURL, "source-registry", "", "`URL` of the schema registry for the source topics")
			flags.OrEnvironment(fs, "source-registry", "AGGRUN_SOURCE_REGISTRY", "SCHEMA_REGISTRY_URL")
		}
		if slices.Contains(registries, spec.SinkRegistry) {
			fs.StringVar(&c.SinkURL, "sink-registry", "", "`URL` of the schema registry for the sink topics")
			flags.OrEnvironment(fs, "sink-registry", "AGGRUN_SINK_REGISTRY", "INTERNAL_SCHEMA_REGISTRY_URL")
		}
	})
}

const securityOf = "Security of the "

// IsSecurity reports whether a heading in help is that of flags of BindSecurity.
func IsSecurity(heading string) bool { return strings.HasPrefix(heading, securityOf) }

// BindSecurity declares the flags that secure connections to the brokers and to
// these registries.
func (c *Flags) BindSecurity(fs *pflag.FlagSet, registries ...string) {
	flags.Under(securityOf+"brokers", fs, c.kafka.bind)
	for _, name := range registries {
		settings := map[string]*registrySettings{spec.SourceRegistry: &c.ofSource, spec.SinkRegistry: &c.ofSink}[name]
		flags.Under(securityOf+name+" registry", fs, func(fs *pflag.FlagSet) { settings.bind(fs, name) })
	}
}

// Cluster returns the connection to the brokers. loaded may be nil.
func (c *Flags) Cluster(loaded *spec.Spec, env Env, log *slog.Logger) (*connect.Cluster, error) {
	return c.kafka.cluster(c.Brokers.Over(loaded), loaded, connect.Surroundings{Env: env, Log: log})
}

// Registry returns the connection to the registry of that name. loaded may be nil.
func (c *Flags) Registry(name string, loaded *spec.Spec, env Env, log *slog.Logger) (*connect.Registry, error) {
	var inSpec spec.Registry
	if loaded != nil {
		inSpec = loaded.Registries[name]
	}
	around := connect.Surroundings{Env: env, Log: log}
	switch name {
	case spec.SourceRegistry:
		return c.ofSource.registry(name, c.SourceURL, inSpec, loaded, around)
	case spec.SinkRegistry:
		return c.ofSink.registry(name, c.SinkURL, inSpec, loaded, around)
	}
	other := registrySettings{}
	return other.registry(name, "", inSpec, loaded, around)
}

// Over fills in from a spec what neither flags nor the environment set.
func (c *Flags) Over(cfg *supervisor.Config, loaded *spec.Spec, env Env) (err error) {
	if cfg.Cluster, err = c.Cluster(loaded, env, cfg.Log); err != nil {
		return err
	}
	cfg.Brokers = cfg.Cluster.Brokers
	cfg.Registries, cfg.Access = map[string]string{}, map[string]*connect.Registry{}
	names := []string{spec.SourceRegistry, spec.SinkRegistry}
	for name := range loaded.Registries {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	var errs []error
	for _, name := range names {
		r, err := c.Registry(name, loaded, env, cfg.Log)
		if err != nil {
			errs = append(errs, err)
		} else if r.URL != "" {
			cfg.Registries[name], cfg.Access[name] = r.URL, r
		}
	}
	return errors.Join(errs...)
}

// ErrNoBrokers is the error of a command that needs brokers, if nothing names any.
var ErrNoBrokers = errors.New("no brokers are configured. Set --brokers, AGGRUN_BROKERS, or kafka.brokers in the spec")
