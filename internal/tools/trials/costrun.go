//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/benchmark/cleanup"
	"github.com/aggrun/aggrun/internal/benchmark/resident"
)

// costRun is one run of a case with one binary.
type costRun struct {
	*stage
	binary  string
	name    string // topics whose names begin with it are deleted after the run
	found   *figures
	workers []*process
	runs    int // of the case
}

// note records a figure. Its name includes the unit.
func (r *costRun) note(figure string, value float64) { r.found.add(figure, value) }

// repeat measures as often as the case has runs, which makes this run the only one. It suits workers that
// have settled, and saves their start.
func (r *costRun) repeat(measure func() error) (err error) {
	r.found.repeated = true
	for n := 0; n < r.runs && err == nil; n++ {
		err = measure()
	}
	return err
}

// isOld reports whether the binary is the one to compare with.
func (r *costRun) isOld() bool { return r.binary != r.stage.binary }

// play measures, and then ends the workers that still run.
func (r *costRun) play(ctx context.Context, do measure) error {
	err := do(ctx, r)
	return errors.Join(err, r.stopWorkers(ctx), r.deleteTopics(ctx, r.name))
}

func (r *costRun) stopWorkers(ctx context.Context) (err error) {
	for _, w := range r.workers {
		if !w.ended() {
			err = errors.Join(err, w.stop(ctx))
		}
	}
	return err
}

// worker starts aggrun run with one pipeline, whose settings are given as YAML without the braces of
// the flow style. Workers with the same pipeline name are one group. The name has to begin with r.name.
func (r *costRun) worker(pipeline, settings string, args ...string) (*process, error) {
	name := fmt.Sprintf("%s-%d", pipeline, len(r.workers))
	path := filepath.Join(r.dir, name+".yaml")
	if err := os.WriteFile(path, fmt.Appendf(nil, "pipelines:\n  %s: {%s}\n", pipeline, settings), 0o644); err != nil {
		return nil, err
	}
	w, err := r.start(name, r.binary, append([]string{"run", "-f", path, "--group", groupPrefix,
		"--brokers", r.brokers, "--source-registry", r.sourceRegistry, "--sink-registry", r.sinkRegistry}, args...)...)
	if err == nil {
		r.workers = append(r.workers, w)
	}
	return w, err
}

// awaitResult waits until a committed result is in a sink, which need not exist yet.
func (r *costRun) awaitResult(ctx context.Context, w *process, sink string) error {
	for time.Since(w.born) < 5*time.Minute && !w.ended() {
		ends, err := r.admin.ListCommittedOffsets(ctx, sink)
		for _, end := range ends[sink] {
			if err == nil && end.Err == nil && end.Offset > 0 {
				return nil
			}
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("no result in %s:\n%s", sink, w.said(30))
}

// usage is what a process has used since it started.
type usage struct {
	cpu  float64 // s
	peak float64 // resident memory, MB
}

// usage works on Linux only, and only while the process runs.
func (p *process) usage() (u usage, err error) {
	if p.ended() {
		return u, fmt.Errorf("%s has ended:\n%s", p.name, p.said(30))
	}
	dir := "/proc/" + strconv.Itoa(p.cmd.Process.Pid)
	threads, _ := filepath.Glob(dir + "/task/*/schedstat") // in ns, where stat has hundredths of a second
	for _, path := range threads {
		ns, _ := firstNumberIn(path) // a thread may have ended
		u.cpu += ns / 1e9
	}
	if u.cpu == 0 {
		return u, fmt.Errorf("%s does not say how much CPU time %s has used: this needs Linux", dir, p.name)
	}
	u.peak = megabytes(resident.Peak(p.cmd.Process.Pid))
	if u.peak == 0 {
		return u, fmt.Errorf("%s does not say how much memory %s has used", dir, p.name)
	}
	return u, nil
}

func megabytes(bytes int64) float64 { return float64(bytes) / (1 << 20) }

func firstNumberIn(path string) (n float64, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	_, err = fmt.Sscan(string(text), &n)
	return n, err
}

// cpuAtExit returns the CPU seconds of a process that has ended.
func (p *process) cpuAtExit() float64 {
	return (p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()).Seconds()
}

// createTopics creates topics of one partition that keep all records, and waits until they have leaders.
func (s *stage) createTopics(ctx context.Context, names ...string) error {
	forever := "-1"
	for some := range slices.Chunk(names, 500) {
		created, err := s.admin.CreateTopics(ctx, 1, -1, map[string]*string{"retention.ms": &forever}, some...)
		if err = errors.Join(err, created.Error()); err != nil {
			return err
		}
		err = await(ctx, 2*time.Minute, "every partition has a leader", func() (bool, error) {
			ends, err := s.admin.ListEndOffsets(ctx, some...)
			return err == nil && ends.Error() == nil, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteTopics deletes the topics whose names begin with prefix. A broker needs seconds for thousands,
// which must not count for the next run. It makes changes in order, so it has finished when it leads a
// topic that was created afterwards.
func (s *stage) deleteTopics(ctx context.Context, prefix string) error {
	found, err := cleanup.Topics(ctx, s.admin, func(name string) bool { return strings.HasPrefix(name, prefix) })
	if err != nil || found < 100 {
		return err
	}
	return s.createTopics(ctx, prefix+"-deleted")
}
