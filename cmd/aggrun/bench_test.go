package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// The processes that bench measures log in too, here by a flag that they have to be given.
func TestEndToEndSecureBench(t *testing.T) {
	t.Parallel()
	c := testcluster.NewSecure(t)
	cmd := exec.CommandContext(t.Context(), "aggrun", "bench", "--brokers", strings.Join(c.Brokers, ","), "--format", "json", "--records", "2000", "--runs", "1", "--warm-up", "0")
	for name, value := range c.Env {
		if name == "AGGRUN_SASL_MECHANISM" {
			cmd.Args = append(cmd.Args, "--sasl-mechanism", value)
		} else {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "run 1: floor") {
		t.Errorf("%v\n%s", err, out)
	}
}
