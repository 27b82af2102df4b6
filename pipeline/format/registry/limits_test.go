package registry

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/twmb/franz-go/pkg/sr"
)

// This file checks when the limit for one subject expires while many requests wait for their turn.

const (
	subjectLimit = 30 * time.Second
	intVersion   = `{"id":1,"version":1,"schema":"\"int\""}`
)

// slowRegistry answers each request after a latency.
type slowRegistry struct {
	latency time.Duration
	answer  func(path string) (status int, body string)
}

func (s slowRegistry) RoundTrip(req *http.Request) (*http.Response, error) {
	select {
	case <-time.After(s.latency):
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	status, body := s.answer(req.URL.Path)
	w := httptest.NewRecorder()
	w.WriteHeader(status)
	w.WriteString(body)
	return w.Result(), nil
}

// client returns a client that has had an answer before, so that it does not take a failure for a wrong URL.
func (s slowRegistry) client(t *testing.T) *Client {
	const url = "http://in-process"
	r, err := New(connect.Open("source", url), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	queue := &turns{base: s, taken: make(chan struct{}, AtOnce)}
	r.client, err = sr.NewClient(sr.URLs(url), sr.HTTPClient(&http.Client{Transport: queue}))
	if err != nil {
		t.Fatal(err)
	}
	r.answered.Store(true)
	return r
}

// askAtOnce asks for the latest version of n subjects, each with its own limit. It gives up after an hour.
func askAtOnce(ctx context.Context, r *Client, n int, subject func(i int) string) (failed int, took time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	began := time.Now()
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			ctx, cancel := inquiry.WithTimeout(ctx, subjectLimit)
			defer cancel()
			_, errs[i] = r.Latest(ctx, subject(i))
		})
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			failed++
		}
	}
	return failed, time.Since(began)
}

func distinctSubjects(i int) string { return fmt.Sprint("s", i) }

func TestFailuresRenewNoLimit(t *testing.T) {
	for name, answer := range map[string]func(string) (int, string){
		"the 404 of an ingress": func(string) (int, string) { return http.StatusNotFound, "default backend - 404" },
		"a maintenance page":    func(string) (int, string) { return http.StatusOK, "<html>maintenance" },
		"an internal error":     func(string) (int, string) { return http.StatusInternalServerError, "" },
		"a reference that fails": func(path string) (int, string) {
			if strings.Contains(path, "common") {
				return http.StatusInternalServerError, ""
			}
			return http.StatusOK, `{"id":1,"version":1,"schema":"\"int\"","references":[{"name":"c","subject":"common","version":1}]}`
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const subjects = 32
				r := slowRegistry{3 * time.Second, answer}.client(t)
				failed, took := askAtOnce(inquiry.Join(t.Context()), r, subjects, distinctSubjects)
				if failed != subjects || took != subjectLimit {
					t.Errorf("%d of %d subjects have failed after %v, want all after %v", failed, subjects, took, subjectLimit)
				}
			})
		})
	}
}

// The last request waits 49 s for its turn. Pipelines that start side by side share a client, but not an inquiry.
func TestAnswersRenewTheLimitsOfThoseWhoWait(t *testing.T) {
	const subjects = 64
	healthy := slowRegistry{7 * time.Second, func(string) (int, string) { return http.StatusOK, intVersion }}
	t.Run("in other inquiries", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			if failed, _ := askAtOnce(t.Context(), healthy.client(t), subjects, distinctSubjects); failed > 0 {
				t.Errorf("%d questions have failed", failed)
			}
		})
	})
	t.Run("for the same answer", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			eachTwice := func(i int) string { return distinctSubjects(i / 2) }
			if failed, _ := askAtOnce(inquiry.Join(t.Context()), healthy.client(t), 2*subjects, eachTwice); failed > 0 {
				t.Errorf("%d questions have failed", failed)
			}
		})
	})
}

// A running worker may get answers for ever. They must not prolong the wait for a failing subject, neither if its
// requests fill the queue nor if several askers wait for one of them.
func TestFailingSubjectsTimeOutBesideAnswers(t *testing.T) {
	for name, subject := range map[string]func(int) string{
		"many subjects": func(i int) string { return fmt.Sprint("broken", i) },
		"one subject":   func(int) string { return "broken" },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := slowRegistry{3 * time.Second, func(path string) (int, string) {
					if strings.Contains(path, "broken") {
						return http.StatusInternalServerError, ""
					}
					return http.StatusOK, intVersion
				}}.client(t)
				running, stop := context.WithCancel(t.Context())
				defer stop()
				go func() {
					for running.Err() == nil {
						_, _ = r.Latest(running, "healthy") // Only the last one fails.
					}
				}()
				const askers = 64
				failed, took := askAtOnce(inquiry.Join(t.Context()), r, askers, subject)
				if failed != askers || took >= 2*subjectLimit {
					t.Errorf("%d of %d askers have failed after %v, want all within %v", failed, askers, took, 2*subjectLimit)
				}
			})
		})
	}
}
