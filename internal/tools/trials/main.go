//go:build unix

// Command trials tests an aggrun binary from the outside on a real Kafka, as an operator would see it. Every worker
// runs as a separate process, and a trial judges it by what it finds on the brokers. Run the command without arguments
// to list the trials, or read the table in this file.
//
//	. .kafka/env                                       # load the addresses of the Kafka from `make kafka-up`
//	go run ./internal/tools/trials kills                 # kill a worker twenty times, in about five minutes
//	go run ./internal/tools/trials kills --kills 2       # kill one only twice
//	go run ./internal/tools/trials kills --format json   # use topics of plain JSON (also for rebalances)
//	go run ./internal/tools/trials kills --old PATH      # have an older release in the group (also for rebalances)
//
// Two trials need a special cluster: brokers needs three brokers, and denied needs an authorizer
// (.ci/harness/authorizer.properties). Each trial has a row in internal/tools/ci, so a command such as
// `make check NAME=trial-kills` starts whatever the trial needs.
//
// A trial connects only to this machine, and uses names of its own. When it ends, it stops the processes that it
// started and deletes the topics, consumer groups and subjects that it created. It prints its observations to stdout,
// one per line. The last line is either PASS, or FAIL with the first observation that was wrong, and the exit code
// agrees with it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// trial is one test. bind declares its flags and returns the function that runs it.
type trial struct {
	name, doc string
	bind      func(*flag.FlagSet) func(context.Context, *stage) error
}

var trials = []trial{
	{"kills", "two workers, one of them killed again and again under load", bindKills},
	{"arrays", "kills, on records that hold arrays of readings", bindArrays},
	{"lone", "a lone worker killed and restarted again and again", bindLone},
	{"rebalances", "workers that come and go faster than their group settles", bindRebalances},
	{"frozen", "workers that sleep for longer than their group waits, and wake", bindFrozen},
	{"brokers", "three brokers, one of them killed and started again, each in turn", bindBrokers},
	{"registry", "registries that are down, slow, broken or wrong while topics appear", bindRegistry},
	{"deadletter", "a dead-letter topic that goes missing", bindDeadLetter},
	{"denied", "a sink, and the dead-letter topic, that may not be written to for a while", bindDenied},
	{"retention", "records removed that open windows need", bindLost(retention)},
	{"expired", "a group whose offsets are gone", bindLost(expired)},
	{"changed", "a spec that is changed under traffic, again and again", bindChanged},
	{"backfill", "a backfill beside the live pipeline, killed twice", bindBackfill},
	{"releases", "workers of an older release and of this one, in turns and side by side", bindReleases},
	{"rollups", "several window sizes under kills, each against a pipeline with that window alone", bindRollups},
	{"silence", "a long silence of all sources, then all of it at once", bindSilence},
	{"costs", "CPU, memory and delay of workers, beside those of another release", bindCosts},
}

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := try(ctx, os.Stdout, os.Args[1:]); err != nil {
		if !errors.Is(err, flag.ErrHelp) {
			fmt.Println("FAIL:", err)
		}
		cancel()
		os.Exit(1)
	}
}

// try runs the trial that args name.
func try(ctx context.Context, out io.Writer, args []string) error {
	for _, t := range trials {
		if len(args) == 0 || args[0] != t.name {
			continue
		}
		fs := flag.NewFlagSet(t.name, flag.ContinueOnError)
		run := t.bind(fs)
		s := &stage{out: out, trial: t.name}
		s.bind(fs)
		if err := fs.Parse(args[1:]); err != nil {
			return flag.ErrHelp
		}
		if fs.NArg() > 0 {
			return fmt.Errorf("%s takes flags alone, not %q", t.name, fs.Args())
		}
		if err := s.play(ctx, run); err != nil {
			return err
		}
		s.say("PASS")
		return nil
	}
	for _, t := range trials {
		fmt.Fprintf(os.Stderr, "  %-12s%s\n", t.name, t.doc)
	}
	return errors.New("name one of these trials")
}

// pause waits for a time, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// await polls until a condition is true.
func await(ctx context.Context, limit time.Duration, what string, ready func() (bool, error)) error {
	for end := time.Now().Add(limit); ; {
		ok, err := ready()
		if ok || err != nil {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("after %v still not: %s", limit, what)
		}
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}
