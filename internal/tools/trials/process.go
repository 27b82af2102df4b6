//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// process is a running aggrun, or another program.
type process struct {
	name string
	log  string // path of its output, stdout and stderr
	cmd  *exec.Cmd
	done chan struct{}
	err  error // how it ended; to be read after done is closed
	born time.Time
}

// build builds aggrun. Without tags, it is the same build that users have.
func (s *stage) build(ctx context.Context, name string, tags ...string) (string, error) {
	binary := filepath.Join(s.dir, name)
	cmd := exec.CommandContext(ctx, "go", "build", "-tags", strings.Join(tags, ","), "-o", binary, "./cmd/aggrun")
	cmd.Dir = s.root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build ./cmd/aggrun: %w\n%s", err, out)
	}
	return binary, nil
}

// start runs a program in the background. Its output is appended to a log with the
// process's name.
func (s *stage) start(name, program string, args ...string) (*process, error) {
	return s.startWith(nil, name, program, args...)
}

// startWith is start with more environment variables.
func (s *stage) startWith(environment []string, name, program string, args ...string) (*process, error) {
	p := &process{name: name, log: filepath.Join(s.dir, name+".log"), done: make(chan struct{})}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p.cmd = exec.Command(program, args...)
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.Dir, p.cmd.Env = s.root, append(withoutAggrun(os.Environ()), environment...)
	// The process gets no Ctrl-C. The trial gets it, and ends its processes in its own
	// order.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.born = time.Now()
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	s.starting.Lock()
	s.procs = append(s.procs, p)
	s.starting.Unlock()
	go func() {
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// withoutAggrun removes the variables that would configure aggrun in addition to its
// flags.
func withoutAggrun(environment []string) (kept []string) {
	for _, e := range environment {
		if !strings.HasPrefix(e, "AGGRUN_") {
			kept = append(kept, e)
		}
	}
	return kept
}

// aggrun starts the binary that is tested.
func (s *stage) aggrun(name string, args ...string) (*process, error) {
	return s.start(name, s.binary, args...)
}

// run runs a program to its end and returns how long it took.
func (s *stage) run(ctx context.Context, name, program string, args ...string) (time.Duration, error) {
	p, err := s.start(name, program, args...)
	if err != nil {
		return 0, err
	}
	err = p.wait(ctx)
	return time.Since(p.born), err
}

// wait waits for the end of the process. If the process failed, or ctx ended first, the
// error contains the end of its log.
func (p *process) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		p.kill()
		return fmt.Errorf("%s was still running: %w\n%s", p.name, ctx.Err(), p.said(30))
	case <-p.done:
	}
	if p.err != nil {
		return fmt.Errorf("%s: %w\n%s", p.name, p.err, p.said(30))
	}
	return nil
}

// ended reports whether the process has ended.
func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// kill sends SIGKILL, and waits until the process has ended.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // an error means that it has ended already
	<-p.done
}

// stop sends SIGTERM. The process has a minute to end without an error.
func (p *process) stop(ctx context.Context) error {
	if err := p.signal(syscall.SIGTERM); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return p.wait(ctx)
}

// signal sends a signal to the process. It is no error if the process has ended.
func (p *process) signal(sig os.Signal) error {
	if err := p.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// killed reports whether the process, which has to have ended, ended by SIGKILL.
func (p *process) killed() bool {
	status, ok := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGKILL
}

// asleep reports whether SIGSTOP has stopped the process. ps shows this on every Unix.
func (p *process) asleep() (bool, error) {
	out, err := exec.Command("ps", "-o", "stat=", "-p", strconv.Itoa(p.cmd.Process.Pid)).Output()
	return strings.HasPrefix(strings.TrimSpace(string(out)), "T"), err
}

// says reports whether the log contains a text.
func (p *process) says(text string) bool {
	log, err := os.ReadFile(p.log)
	return err == nil && strings.Contains(string(log), text)
}

// said returns the last lines of the log.
func (p *process) said(lines int) string {
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
