// Package commandtest runs pipelines on a test's cluster, for the tests of the commands that look at what they have left:
//
//	s := commandtest.New(t)
//	s.CreateTopic(t, "in", 1)
//	s.Run(s.Spec("pipelines: {MY-p: {source: MY-in, window: 1s, operations: max, sink: MY-out}}"), nil)
//	results := s.Records(s.Prefix + "out")
//
// The cluster may be a real one that other tests share, so MY- in a spec stands
// for the prefix of the test's names. topics.go changes the cluster as producers, retention and operators do.
package commandtest

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/spec"
)

// Stage is a cluster with the clients of one test.
type Stage struct {
	*testcluster.Cluster
	T     *testing.T
	Admin *kadm.Client

	client *kgo.Client
	loaded map[string]*spec.Spec // by path, because loading takes longer than most commands
}

// New makes a test parallel, and returns its stage.
func New(t *testing.T) *Stage {
	t.Helper()
	t.Parallel()
	return On(t, testcluster.New(t))
}

// On returns a stage for a given cluster.
func On(t *testing.T, c *testcluster.Cluster) *Stage {
	t.Helper()
	client := c.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	return &Stage{Cluster: c, T: t, Admin: kadm.NewClient(client), client: client, loaded: map[string]*spec.Spec{}}
}

// patience bounds every wait of a test.
const patience = 2 * time.Minute

// Context returns the context for one command or request.
func (s *Stage) Context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	s.T.Cleanup(cancel)
	return ctx
}

// Must ends the test if there is an error.
func (s *Stage) Must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// Expand replaces MY- in a text with the prefix of the test's names.
func (s *Stage) Expand(text string) string { return strings.ReplaceAll(text, "MY-", s.Prefix) }

// Spec writes a spec to a folder of its own, and returns its path.
func (s *Stage) Spec(text string) string {
	s.T.Helper()
	path := filepath.Join(s.T.TempDir(), "spec.yaml")
	s.Must(os.WriteFile(path, []byte(s.Expand(text)), 0o600))
	return path
}

// Load compiles a spec. It returns the configuration of a command for it, and the plans that have one of some names, in
// which MY- may stand. Without names, it returns all plans.
func (s *Stage) Load(path string, names ...string) (cfg kafka.Config, selected []*planner.Plan) {
	s.T.Helper()
	if s.loaded[path] == nil {
		loaded, err := spec.Load([]string{path}, spec.Options{})
		s.Must(err)
		s.loaded[path] = loaded
	}
	cfg = s.config()
	cfg.Flags = []string{"-f", path}
	for _, p := range s.loaded[path].Pipelines {
		plan, err := planner.Compile(p, planner.Options{})
		s.Must(err)
		cfg.Writers = append(cfg.Writers, plan)
		if len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return s.Expand(name) == p.Name }) {
			selected = append(selected, plan)
		}
	}
	if len(selected) < len(names) {
		s.T.Fatalf("the spec lacks one of the pipelines %q", names)
	}
	return cfg, selected
}

func (s *Stage) config() kafka.Config {
	cfg := kafka.Config{
		Brokers:    s.Brokers,
		Options:    s.Options,
		Registries: map[string]string{spec.SourceRegistry: s.SourceRegistry, spec.SinkRegistry: s.SinkRegistry},
		Group:      s.Prefix + "group",
		Log:        slog.New(slog.DiscardHandler),
	}
	if !s.Real { // Workers need not wait long for each other.
		cfg.Timing = member.Timing{
			Heartbeat: 200 * time.Millisecond, Discover: time.Second, MetadataMin: 50 * time.Millisecond, Schema: 100 * time.Millisecond,
		}
	}
	return cfg
}

// Run lets a worker read all records for the named pipelines of a spec, or for all. change may be nil.
func (s *Stage) Run(path string, change func(*kafka.Config), names ...string) {
	s.T.Helper()
	cfg, plans := s.Load(path, names...)
	cfg.UntilEnd = true
	if change != nil {
		change(&cfg)
	}
	ctx := s.Context()
	_, err := kafka.Run(ctx, cfg, plans)
	s.Must(err)
	s.Must(ctx.Err()) // Run takes the end of its context for a normal one.
}
