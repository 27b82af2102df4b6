package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// The processes that bench measures log in too, here by a flag that they have to be given.
func TestEndToEndSecureBench(t *testing.T) {
	t.Parallel()
	c := testcluster.NewSecure(t)
	path := filepath.Join(t.TempDir(), "spec.yaml")
	if err := os.WriteFile(path, []byte("pipelines: {mine: {source: mine, window: 1s, operations: mean}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "aggrun", "bench", "-f", path, "--brokers", strings.Join(c.Brokers, ","),
		"--format", "json", "--records", "2000", "--runs", "1", "--warm-up", "0")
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
