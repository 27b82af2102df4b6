package main

import (
	"runtime"
	"testing"
	"weak"

	"github.com/spf13/pflag"
)

// TestCommandsAreCollected fails if the flags of a command outlive it. The tests build all commands thousands of times,
// so they would keep hundreds of megabytes.
func TestCommandsAreCollected(t *testing.T) {
	all := map[string]weak.Pointer[pflag.Flag]{}
	for _, c := range silentRoot().Commands() {
		c.Flags().VisitAll(func(f *pflag.Flag) { all[c.Name()+" --"+f.Name] = weak.Make(f) })
	}
	runtime.GC()
	for name, f := range all {
		if f.Value() != nil {
			t.Fatalf("%s is still in memory; use streams.completeFlag to register a completion", name)
		}
	}
}
