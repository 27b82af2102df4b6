package main

import (
	"errors"
	"net/http"
	"net/http/pprof"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
)

func (l *listening) bindProfiles(fs *pflag.FlagSet) {
	flags.Under(troubleshooting, fs, func(fs *pflag.FlagSet) {
		fs.BoolVar(&l.profiles, "pprof", false, "with --listen, also serve Go's CPU, memory and goroutine profiles "+
			"at /debug/pprof/, without authentication")
		flags.OrEnvironment(fs, "pprof", "AGGRUN_PPROF")
	})
}

func (l *listening) checkProfiles() error {
	if l.profiles && l.address == "" {
		return errors.New("--pprof needs an address to serve profiles on. Add `--listen 9090`, for example")
	}
	return nil
}

// serveProfiles adds the routes of go tool pprof. The command line is left out, since a URL in it may
// have a password.
func serveProfiles(mux *http.ServeMux) {
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
}
