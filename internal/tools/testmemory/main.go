//go:build unix

// Command testmemory runs a `go test` command, prints the peak resident memory of its large test processes, and fails
// if one of them has needed more than a small laptop or runner can spare.
//
//	go run ./internal/tools/testmemory go test ./...
//
// It adds the flag -exec to the command, so that Go starts each test binary as `testmemory -record FILE BINARY ...`,
// and takes no result from its cache. The peaks are collected in a file because Go hides the output of tests that pass.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

const (
	limitMB = 1500
	largeMB = 200 // Smaller peaks are not printed.
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("testmemory: ")
	var err error
	switch args := os.Args[1:]; {
	case len(args) < 2:
		err = errors.New("usage: testmemory go test [PACKAGES]")
	case len(args) > 2 && args[0] == "-record":
		err = record(args[1], args[2:])
	default:
		err = runTests(args)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// runTests runs a `go test` command, and judges its peaks even if a test has failed.
func runTests(args []string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	file, err := os.CreateTemp("", "testmemory")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	defer file.Close()

	wrapper := fmt.Sprintf(`-exec="%s" -record "%s"`, self, file.Name())
	failure := command(append(args, wrapper)).Run()
	peaks, err := io.ReadAll(file)
	return errors.Join(failure, err, judge(os.Stdout, string(peaks)))
}

// record runs a test binary, and appends a line with its peak in MB and its folder to a file. The peak is that of the
// largest process among the binary and the descendants that it has waited for.
func record(path string, args []string) error {
	folder, err := os.Getwd()
	if err != nil {
		return err
	}
	test := command(args)
	failure := test.Run()
	if test.ProcessState == nil {
		return failure
	}
	peak := float64(test.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	if runtime.GOOS != "darwin" {
		peak *= 1024 // Only macOS counts in bytes.
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return errors.Join(failure, err)
	}
	_, err = fmt.Fprintf(file, "%.0f %s\n", peak/1e6, folder)
	return errors.Join(failure, err, file.Close())
}

// judge prints the large peaks among the lines that record has written, and returns an error for each above the limit.
func judge(out io.Writer, peaks string) error {
	if peaks == "" {
		return errors.New("no test process was measured")
	}
	var excessive []error
	for line := range strings.Lines(peaks) {
		number, folder, _ := strings.Cut(strings.TrimSpace(line), " ")
		peak, err := strconv.Atoi(number)
		if err != nil {
			return err
		}
		if peak >= largeMB {
			fmt.Fprintf(out, "peak memory %5d MB  %s\n", peak, folder)
		}
		if peak > limitMB {
			excessive = append(excessive, fmt.Errorf("the tests in %s need %d MB, and at most %d MB are allowed", folder, peak, limitMB))
		}
	}
	return errors.Join(excessive...)
}

func command(args []string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	return cmd
}
