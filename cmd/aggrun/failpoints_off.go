//go:build !failpoints

package main

import "github.com/aggrun/aggrun/pipeline/worker/supervisor"

// withFailpoints does nothing. The build that fails on demand is in failpoints.go.
func withFailpoints(*supervisor.Config, func(string) (string, bool)) error { return nil }
