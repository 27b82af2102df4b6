package registry

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

// A registry counts as silent from when the first caller waits for it until it has answered the last.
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
	o.answered()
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

// A registry that answers with errors must not be described as silent, or its operator would look for a network problem.
func TestGivingUpNamesTheRegistrysError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The last of the failures is repeated until the deadline.
		f := func(want string, failures ...error) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := Over(nil).ask(ctx, func() error {
				failure := failures[0]
				if len(failures) > 1 {
					failures = failures[1:]
				}
				return cmp.Or(ctx.Err(), failure)
			})
			if !errors.Is(err, context.DeadlineExceeded) || err.Error() != want+": context deadline exceeded" {
				t.Errorf("got %q, want %q and the deadline", err, want)
			}
		}
		lost := &sr.ResponseError{StatusCode: 404, ErrorCode: 40403, Message: "No content with ID '321' was found."}
		f(`the test registry last answered with HTTP status 404 ("No content with ID '321' was found.")`, io.EOF, lost)
		f("the test registry last answered with HTTP status 502", &sr.ResponseError{StatusCode: 502, Raw: []byte("<html>")})
		f(`the test registry last answered with HTTP status 500 ("`+strings.Repeat(`é\n`, 100)+`")`,
			&sr.ResponseError{StatusCode: 500, Message: strings.Repeat("é\n", 5000)})
		f("the test registry does not answer", lost, io.EOF)
	})
}

// A pipeline gives up on a registry after a while, pauses, and asks again. That is one outage.
func TestOutageOutlastsACallerThatGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o outage
		expect := func(since time.Time) {
			t.Helper()
			if got := o.status("source").Silent; !got.Equal(since) {
				t.Errorf("the registry is silent since %v, want %v", got, since)
			}
		}
		giveUp := func() {
			o.met(false)
			time.Sleep(30 * time.Second)
			o.over(true)
			time.Sleep(10 * time.Second)
		}
		began := time.Now()
		for range 3 {
			giveUp()
			expect(began)
		}
		o.answered()
		expect(time.Time{})

		giveUp()
		time.Sleep(retryWithin) // Nobody needs the registry any more.
		expect(time.Time{})
	})
}
