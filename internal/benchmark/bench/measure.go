package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/internal/benchmark/resident"
)

// Job is the work of one process.
type Job struct {
	Cluster
	Name      string   `json:"name"`   // of the pipeline; everything that it creates has a name that begins with it
	Topics    []string `json:"topics"` // to read
	Sinks     string   `json:"sinks"`  // start of the names of the sink topics
	Records   int64    `json:"records"`
	Ordered   bool     `json:"ordered"`              // no record may be late
	CloseOpen bool     `json:"close_open,omitempty"` // also write the windows that are open at the end
	Pipeline  *Chosen  `json:"pipeline,omitempty"`   // nil: the floor
	Profile   string   `json:"profile,omitempty"`    // file for a CPU profile
	Idle      int      `json:"idle,omitempty"`       // number of idle pipelines in the same process
	IdleName  string   `json:"idle_name,omitempty"`
}

// Sample is what was measured in one process.
type Sample struct {
	Seconds     float64 `json:"seconds"`         // from the first record received to the last commit or, for the floor, to the last record
	Process     float64 `json:"process_seconds"` // from start to exit
	CPU         float64 `json:"cpu_seconds"`     // from the first record received
	Allocations uint64  `json:"allocations"`     // from the first record received
	Peak        int64   `json:"peak_resident_bytes"`
	Results     int64   `json:"results"`
	Filtered    int64   `json:"filtered"` // records that were left out
	Late        int64   `json:"late"`
	Bytes       int64   `json:"bytes"` // of keys and values, counted by the floor
}

// Work does a job in this process, and writes its sample.
func (j Job) Work(ctx context.Context, log *slog.Logger, w io.Writer) error {
	if j.Profile != "" {
		file, err := os.Create(j.Profile)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	idle, err := j.standBy(ctx, log)
	if err != nil {
		return err
	}
	m := newMeter(j.Pipeline != nil)
	s, last, err := j.read(ctx, log, m)
	end := used()
	if err = errors.Join(err, idle.stop()); err != nil {
		return err
	}
	if !m.started.Load() || last.Before(m.first.at) {
		return errors.New("the measured process did not receive or did not commit any records")
	}
	s.Seconds = last.Sub(m.first.at).Seconds()
	s.CPU = (end.cpu - m.first.cpu).Seconds()
	s.Allocations = end.allocations - m.first.allocations
	s.Peak = peak()
	return json.NewEncoder(w).Encode(s)
}

func (j Job) read(ctx context.Context, log *slog.Logger, m *meter) (Sample, time.Time, error) {
	if j.Pipeline == nil {
		return j.drain(ctx, m)
	}
	return j.aggregate(ctx, log, m)
}

// meter is a kgo hook that records when the first record was received, and what the
// process had used by then. The floor and the pipeline both use it. The time is
// that of the first bytes of the first response with records. The time of the first
// poll would be too late: it would leave out what one fetch brings, which is much
// if fetches are large.
type meter struct {
	mu      sync.Mutex
	reading map[int32]time.Time // when each broker's latest response started to arrive
	joining atomic.Bool         // until a pipeline is in its group, it fetches only samples for its checks
	started atomic.Bool
	first   usage
}

func newMeter(joins bool) *meter {
	m := &meter{reading: map[int32]time.Time{}}
	m.joining.Store(joins)
	return m
}

// OnBrokerE2E records responses to fetches.
func (m *meter) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key == kmsg.SyncGroup.Int16() {
		m.joining.Store(false)
	}
	if key != kmsg.Fetch.Int16() || m.joining.Load() || m.started.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reading[broker.NodeID] = time.Now().Add(-e2e.TimeToRead)
}

// OnFetchBatchRead is called after OnBrokerE2E for the same response.
func (m *meter) OnFetchBatchRead(broker kgo.BrokerMetadata, _ string, _ int32, _ kgo.FetchBatchMetrics) {
	if m.started.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if at, ok := m.reading[broker.NodeID]; ok && !m.started.Load() {
		m.first = used()
		m.first.at = at
		m.started.Store(true)
	}
}

// usage is what a process has used by a certain time.
type usage struct {
	at          time.Time
	cpu         time.Duration
	allocations uint64
}

func used() usage {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return usage{time.Now(), cpuTime(), memory.Mallocs}
}

// peak returns the largest resident memory of the process in bytes. Without /proc, it
// returns the memory that the runtime has from the system.
func peak() int64 {
	if size := resident.Peak(os.Getpid()); size > 0 {
		return size
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return int64(memory.Sys)
}

// JobFlag is the flag of `aggrun bench` that makes it do one job.
const JobFlag = "job"

// Program starts aggrun to do a job.
type Program struct {
	Path   string
	Flags  []string // further flags of its command bench
	Stderr io.Writer
}

// measure does the job in a process of its own, so that memory and time are those
// of the job alone.
func (p Program) measure(ctx context.Context, j Job) (Sample, error) {
	text, err := json.Marshal(j)
	if err != nil {
		return Sample{}, err
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, p.Path, slices.Concat([]string{"bench"}, p.Flags, []string{"--" + JobFlag, string(text)})...)
	cmd.Args[0] = "aggrun"
	cmd.Stdout, cmd.Stderr = &out, p.Stderr
	// The process needs time to commit or abort, to leave the group and to stop the
	// profile.
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, patience
	began := time.Now()
	err = cmd.Run()
	took := time.Since(began)
	var found Sample
	switch {
	case ctx.Err() != nil:
		return found, ctx.Err()
	case err != nil:
		return found, fmt.Errorf("the measured process failed: %w", err)
	}
	if err := json.Unmarshal(out.Bytes(), &found); err != nil {
		return found, fmt.Errorf("cannot read the output of the measured process: %w", err)
	}
	found.Process = took.Seconds()
	return found, nil
}
