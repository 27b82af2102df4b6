// Command aggrun computes windowed statistics of Kafka topics from declarative specs. The documentation of the module's
// root package has an example, and `aggrun help` explains the commands.
//
// This package wires the other packages together. Each command is a row of the table in commands.go, which is the place
// to begin reading, and has a file of its own with its help text, its flags and the function that runs it. Cobra
// dispatches the commands, completes them in a shell and prints their help.
//
//	main -> execute (dispatch.go) -> newRoot (commands.go) -> the RunE of a command
//
// Commands write their results to stdout and everything else to stderr, so their output can be piped. The exit code is
// 0 on success, 1 after an error, and 2 if an audit does not pass.
package main

import (
	"context"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/internal/files/zones"
)

func main() {
	setLocalZone(os.Getenv("TZ"))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)       // the first signal ends the work in order, a second one ends the process at once
	cobra.EnableCommandSorting = false // help has the order of the table
	os.Exit(execute(ctx, os.Args[1:], streams{out: os.Stdout, err: os.Stderr, env: os.LookupEnv}))
}

// setLocalZone makes a zone name in $TZ work with aggrun's built-in time zone data. Go looks for that zone only in the
// machine's files, and silently uses UTC where there are none, as in the container image. Any other value, such as the
// path of a file, is left to Go.
func setLocalZone(tz string) {
	name := strings.TrimPrefix(tz, ":")
	if name == "" {
		return
	}
	if zone, err := zones.Load(name); err == nil {
		time.Local = zone
	}
}
