package registry

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A registry counts as silent from when the first caller waits for it until the last no
// longer does.
func TestOutage(t *testing.T) {
	var o outage
	if o.over(false); !o.status("source").Silent.IsZero() {
		t.Error("nobody waits")
	}
	o.met(o.met(false))
	since := o.status("source").Silent
	o.met(false)
	o.over(true)
	if got := o.status("source"); got.Silent != since || since.IsZero() || got.Errors != 3 {
		t.Errorf("%+v, want it since %v", got, since)
	}
	if o.over(true); !o.status("source").Silent.IsZero() {
		t.Error("nobody waits any more")
	}
}

func TestEachOutageIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		r := Over(nil)
		r.log = slog.New(slog.NewTextHandler(&log, nil))
		f := func(answer error, want int) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			_ = r.ask(ctx, func() error { return answer })
			if got := log.String(); strings.Count(got, "\n") != want || strings.Count(got, "code=registry-silent") != want {
				t.Fatalf("want %d lines with the code, got:\n%s", want, got)
			}
		}
		f(nil, 0)
		f(io.EOF, 1)
		f(io.EOF, 1) // The outage did not end when the first caller gave up.
		f(nil, 1)
		f(io.EOF, 2)
	})
}
