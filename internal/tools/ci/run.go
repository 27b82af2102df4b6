//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// longestSmall ends a check that hangs, so that the others get their turn.
const longestSmall = 25 * time.Minute

// runner runs checks, and provides their needs.
type runner struct {
	out       io.Writer
	size      string
	dir       string // of logs, work folders and instances of Kafka
	firstPort int
	live      bool // show output as it comes, since there is one check only
	began     time.Time

	mu       sync.Mutex
	provided map[string]func() ([]string, error) // by the name of the need
	outcomes []outcome
}

// outcome is how a check, or the making of a need, has ended.
type outcome struct {
	name        string
	start, took time.Duration
	cpu         time.Duration // of its command and of the processes that this has waited for, so not of a shared Kafka
	err         error
	excerpt     string // of its output, if it has failed
}

func (o outcome) verdict() string {
	var exit *exec.ExitError
	switch {
	case o.err == nil:
		return "ok"
	case errors.As(o.err, &exit) && exit.ExitCode() == notChecked:
		return "NOT CHECKED"
	}
	return "FAILED"
}

func newRunner(out io.Writer, size string) (*runner, error) {
	if _, err := os.Stat("internal/tools/ci"); err != nil {
		return nil, fmt.Errorf("run this in the module's root: %w", err)
	}
	port, err := strconv.Atoi(setting("AGGRUN_CHECKS_PORT", "29100"))
	if err != nil {
		return nil, fmt.Errorf("AGGRUN_CHECKS_PORT: want the first of 400 free ports: %w", err)
	}
	dir, err := filepath.Abs(".kafka/checks")
	return &runner{out: out, size: size, dir: dir, firstPort: port}, err
}

// run runs the checks, and reports whether all have passed.
func (r *runner) run(ctx context.Context, checks []check) bool {
	r.live, r.began, r.provided = len(checks) == 1, time.Now(), map[string]func() ([]string, error){}
	pending, ended := slices.Clone(checks), make(chan check)
	var running []check
	for {
		if i := next(pending, running); i >= 0 && ctx.Err() == nil {
			c := pending[i]
			pending, running = slices.Delete(pending, i, i+1), append(running, c)
			go func() {
				r.check(ctx, c)
				ended <- c
			}()
			continue
		}
		if len(running) == 0 {
			break
		}
		c := <-ended
		running = slices.DeleteFunc(running, func(other check) bool { return other.name == c.name })
		if !uses(running, c.kafka) && !uses(pending, c.kafka) {
			r.stop(c.kafka)
		}
	}
	for _, c := range pending { // after Ctrl-C
		r.stop(c.kafka)
		r.outcomes = append(r.outcomes, outcome{name: c.name, err: ctx.Err()})
	}
	return r.summarize(checks)
}

func (r *runner) check(ctx context.Context, c check) {
	env, err := r.environment(ctx, c)
	if err != nil {
		r.ended(outcome{name: c.name, start: time.Since(r.began), err: err}, "")
		return
	}
	r.say("-- %s starts (%s)\n", c.name, clock(time.Since(r.began)))
	if r.size == small && c.pace != computing { // how long the others take depends on what the machine has left for them
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, longestSmall, fmt.Errorf("a small size may take %v", longestSmall))
		defer cancel()
	}
	_, _ = r.step(ctx, c.name, c.command(r.size), c.pace, env) // the outcome is recorded
}

// environment provides what a check needs, and returns the variables that say where it is.
func (r *runner) environment(ctx context.Context, c check) (env []string, err error) {
	for _, n := range c.needs {
		more, err := r.provide(ctx, *n, nil)
		if err != nil {
			return nil, err
		}
		env = append(env, more...)
	}
	if c.kafka == nil || c.kafka.given() {
		return env, nil
	}
	settings := c.kafka.settings(r.dir, r.firstPort)
	addresses, err := r.provide(ctx, c.kafka.up(), settings)
	return slices.Concat(env, settings, addresses), err
}

// provide makes a need once, however many checks ask for it, and returns the variables that it exports.
func (r *runner) provide(ctx context.Context, n need, env []string) ([]string, error) {
	r.mu.Lock()
	once, ok := r.provided[n.name]
	if !ok {
		once = sync.OnceValues(func() (exported []string, err error) {
			output, err := r.step(ctx, "setup-"+n.name, n.make, alone, env)
			if err != nil {
				return nil, fmt.Errorf("setup-%s failed", n.name)
			}
			for line := range strings.Lines(output) {
				if variable, ok := strings.CutPrefix(strings.TrimSpace(line), "export "); ok {
					exported = append(exported, variable)
				}
			}
			return exported, nil
		})
		r.provided[n.name] = once
	}
	r.mu.Unlock()
	return once()
}

// stop stops a Kafka, if this run has started it. It does so after Ctrl-C too.
func (r *runner) stop(k *kafka) {
	if k == nil {
		return
	}
	r.mu.Lock()
	_, started := r.provided[k.name]
	delete(r.provided, k.name)
	r.mu.Unlock()
	if !started {
		return
	}
	if output, err := shell(context.Background(), k.down(), alone, k.settings(r.dir, r.firstPort)).CombinedOutput(); err != nil {
		r.ended(outcome{name: "stop-" + k.name, start: time.Since(r.began), err: err}, string(output))
	}
}

// step runs a command with a log and a work folder of its name, records the outcome, and returns the output.
func (r *runner) step(ctx context.Context, name, command string, p pace, env []string) (string, error) {
	o, work := outcome{name: name, start: time.Since(r.began)}, filepath.Join(r.dir, name)
	cmd := shell(ctx, command, p, slices.Concat(env, []string{"WORK=" + work}))
	o.err = r.logged(cmd, command, work)
	if ended := cmd.ProcessState; ended != nil {
		o.cpu = ended.UserTime() + ended.SystemTime()
	}
	if o.err != nil && ctx.Err() != nil {
		o.err = context.Cause(ctx)
	}
	o.took = time.Since(r.began) - o.start
	output, _ := os.ReadFile(work + ".log") // if there is none, the outcome says why
	if r.live {
		r.ended(o, "")
	} else {
		r.ended(o, string(output))
	}
	return string(output), o.err
}

func (r *runner) logged(cmd *exec.Cmd, command, work string) error {
	if err := errors.Join(os.RemoveAll(work), os.MkdirAll(work, 0o755)); err != nil {
		return err
	}
	log, err := os.Create(work + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout = log
	if r.live {
		cmd.Stdout = io.MultiWriter(log, r.out)
	}
	cmd.Stderr = cmd.Stdout
	fmt.Fprintf(cmd.Stdout, "$ %s\n", command)
	return cmd.Run()
}

// shell returns a command in a process group of its own, so that Ctrl-C ends all that it has started.
func shell(ctx context.Context, command string, p pace, env []string) *exec.Cmd {
	args := []string{"bash", "-c", prelude + command}
	if p == computing {
		// With fewer collections, Go compiles faster.
		args = append([]string{"nice", "-n", "10", "env", "GOGC=" + setting("GOGC", "400")}, args...)
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 90 * time.Second // A trial may clean up for a minute before it prints why it has failed.
	return cmd
}
