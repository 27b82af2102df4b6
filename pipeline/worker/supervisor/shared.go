package supervisor

import (
	"fmt"
	"sync"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/export/exporter"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/twmb/franz-go/pkg/kgo"
)

// shared holds what the pipelines of a process have in common, so that hundreds of pipelines do not repeat the same
// requests. It has the Kafka client for everything outside their consumer groups, and caches the responses of brokers
// and registries that are the same for all.
type shared struct {
	client  *kgo.Client
	cluster *cluster.Client
	pauses  *member.PauseDetector
	exports exporter.Shared

	mu         sync.Mutex
	registries map[string]*registry.Client // by name
}

func newShared(cfg Config) (*shared, error) {
	options := append([]kgo.Opt{kgo.SeedBrokers(cfg.Brokers...)}, cfg.Options...)
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.MetadataMinAge(cfg.Timing.MetadataMin), cluster.OffsetsByName()}, options...)...)
	if err != nil {
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	return &shared{
		client: client, pauses: member.NewPauseDetector(), registries: map[string]*registry.Client{},
		cluster: cluster.New(client, cluster.Config{Options: options, Retry: cfg.Timing.MetadataMin, Limit: cfg.Timing.Request()}),
	}, nil
}

func (s *shared) close() {
	s.exports.Close()
	s.pauses.Close()
	s.client.Close()
}

// registry returns the registry with a name, and connects to it the first time.
func (s *shared) registry(cfg Config, name string) (*registry.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.registries[name]; r != nil {
		return r, nil
	}
	access := cfg.Access[name]
	if access == nil {
		access = connect.Open(name, cfg.Registries[name])
	}
	r, err := registry.New(access, cfg.Log)
	if err == nil {
		s.registries[name] = r
	}
	return r, err
}
