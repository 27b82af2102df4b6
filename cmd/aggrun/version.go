package main

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/internal/files/zones"
)

func versionCommand(s streams) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Long: "Version prints the versions of aggrun, the Go compiler that built it, and the time\nzone data in " +
			"use. Set $ZONEINFO to a folder or zip file to use other time zone data.",
		Example: "  aggrun version",
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintf(s.out, "aggrun %s %s %s/%s\ntime zone data %s\n", version(), runtime.Version(), runtime.GOOS, runtime.GOARCH, zones.InUse())
			return err
		},
	}
}

// version returns the version of the module. Without a release it contains the
// revision.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" {
		return "(devel)"
	}
	return info.Main.Version
}
