package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"time"

	"github.com/aggrun/aggrun/internal/benchmark/resident"
)

// sample is what a process used from its start to its exit.
type sample struct {
	cpu       float64 // seconds in user and kernel mode
	elapsed   float64 // seconds
	megabytes float64 // peak resident memory
}

// longestRun ends a process that hangs.
const longestRun = time.Hour

func measureProcess(ctx context.Context, line []string) (sample, error) {
	ctx, cancel := context.WithTimeout(ctx, longestRun)
	defer cancel()
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Stdout = &log
	cmd.Stderr = &log
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return sample{}, err
	}
	peak, err := resident.PeakUntilExit(cmd.Process.Pid, cmd.Wait)
	if err != nil {
		return sample{}, fmt.Errorf("%w\n%s", err, log.Bytes())
	}
	return sample{
		elapsed:   time.Since(began).Seconds(),
		cpu:       (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(),
		megabytes: float64(peak) / 1e6,
	}, nil
}
