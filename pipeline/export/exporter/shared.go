package exporter

import (
	"context"
	"log/slog"
	"sync"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/spec"
)

// Shared is what the exports of a process have in common. The zero value is ready.
type Shared struct {
	pools postgres.Pools

	mu         sync.Mutex
	databases  map[spec.Secret]*sharedDatabase
	monitoring sync.WaitGroup
}

// sharedDatabase exists for each database, so that a slow one does not hold up the others.
type sharedDatabase struct {
	slots       chan struct{} // see feed.Config.Slots
	monitor     *postgres.Monitor
	stopMonitor func()
}

// use returns what the exports to a database share. The first call starts its monitor, which logs only a panic.
func (s *Shared) use(db spec.Database, log *slog.Logger) *sharedDatabase {
	s.mu.Lock()
	defer s.mu.Unlock()
	if shared := s.databases[db.Postgres]; shared != nil {
		return shared
	}
	ctx, cancel := context.WithCancel(context.Background())
	shared := &sharedDatabase{slots: make(chan struct{}, postgres.Connections), monitor: postgres.NewMonitor(), stopMonitor: cancel}
	s.monitoring.Go(func() {
		for cluster.Pause(ctx, postgres.LookEvery) == nil {
			_ = guard.Do(log, func() { shared.monitor.Look(ctx) })
		}
	})
	if s.databases == nil {
		s.databases = map[spec.Secret]*sharedDatabase{}
	}
	s.databases[db.Postgres] = shared
	return shared
}

// Close closes the connections to the databases, once all exports have ended.
func (s *Shared) Close() {
	for _, shared := range s.databases {
		shared.stopMonitor()
	}
	s.monitoring.Wait()
	s.pools.Close()
}
