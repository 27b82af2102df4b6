package dashboard

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/aggrun/aggrun/pipeline/status"
)

// loopback is the host if only a port is given. To let other machines connect, the host
// has to be given.
const loopback = "127.0.0.1"

// Listen listens at an address: host:port, or :port or a port alone for the loopback
// interface. Port 0 is any free port.
func Listen(address string) (net.Listener, error) {
	full, err := expand(address)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", full)
	if err != nil {
		return nil, fmt.Errorf("--listen %s: %w", address, err)
	}
	return l, nil
}

// expand adds the host to an address that has none.
func expand(address string) (string, error) {
	if _, err := strconv.ParseUint(address, 10, 16); err == nil {
		address = ":" + address
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("--listen %s: expected HOST:PORT, or only a port to listen on %s: %w", address, loopback, err)
	}
	if host == "" {
		host = loopback
	}
	return net.JoinHostPort(host, port), nil
}

// Handler answers GET and HEAD of /metrics, /livez, /readyz and /startedz. Only a client on loopback is told why a check
// fails, because an error may quote a record.
func Handler(source Source, metrics prometheus.Gatherer, now Clock) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, r *http.Request) {
		writeHealth(w, r, Stuck(source(), now()))
	})
	for route, troubles := range map[string]func([]status.Pipeline, time.Time) []Trouble{"/readyz": Troubles, "/startedz": unstarted} {
		mux.HandleFunc("GET "+route, func(w http.ResponseWriter, r *http.Request) {
			all := source()
			found := troubles(all, now())
			if len(all) == 0 {
				found = []Trouble{{Pipeline: "-", Why: "no pipeline has started", Since: now()}}
			}
			writeHealth(w, r, found)
		})
	}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "aggrun: /metrics /livez /readyz\n") // nobody could be told of an error
	})
	return mux
}

// writeHealth answers a health request: 200, or 503 and a line for each trouble.
func writeHealth(w http.ResponseWriter, r *http.Request, found []Trouble) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	text := "ok\n"
	if len(found) > 0 {
		var lines strings.Builder
		for _, t := range found {
			if !mayReadReasons(r) {
				t.Why = "failing for a reason that is shown only on loopback, or with --public-status"
			}
			fmt.Fprintln(&lines, t)
		}
		text = lines.String()
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = io.WriteString(w, text) // nobody could be told of an error
}

// Serve answers requests until ctx ends. Requests that are under way then have one more
// second.
func Serve(ctx context.Context, l net.Listener, h http.Handler) error {
	server := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second,
		WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 16 << 10,
	}
	ended := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(ended)
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if server.Shutdown(last) != nil {
			_ = server.Close() // requests that take longer are cut off
		}
	})
	err := server.Serve(l)
	if stop() {
		return fmt.Errorf("listening at %s: %w", l.Addr(), err)
	}
	<-ended
	return nil
}
