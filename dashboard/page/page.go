// Package page serves the web page of a process, which explains in words how each pipeline is doing and plots its
// latest results. Begin with Pages.Handler, which cmd/aggrun serves beside the routes of package dashboard.
//
// Each status snapshot is first evaluated into a standing (standing.go), from which the two views are built:
//
//	all standings                             -> Overview -> overview.html, or plain text
//	one standing, with its results and events -> Detail   -> detail.html, or plain text
//
// Browsers get HTML, and other clients such as curl get plain text. The handler also serves results.csv, and
// status.json for `aggrun status`.
//
// The server renders everything, so the page is complete without JavaScript. The script live.js only fetches the same
// page again once per second and updates the parts that differ. No request changes anything.
package page

import (
	"bytes"
	"context"
	"embed"
	"html/template"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

//go:embed templates static
var files embed.FS

var templates = template.Must(template.New("").Funcs(markup).ParseFS(files, "templates/*.html"))

// Pages shows the pipelines of a process.
type Pages struct {
	Pipelines dashboard.Source
	Specs     map[string]Spec                     // by pipeline; one that has none is not shown
	Plans     func(pipeline string) *planner.Plan // in place of Specs, if plans can be reloaded
	History   *dashboard.History
	Results   Results // nil: none are shown
	Build     dashboard.Build
	Worker    string   // what this process is called, for people
	Flags     []string // the arguments that offered commands repeat, as in kafka.Config; they must hold no secrets
	Began     time.Time
	Now       dashboard.Clock

	shared shared
}

// Spec is a pipeline as the user wrote it, and its plan.
type Spec struct {
	Written string
	Plan    *planner.Plan
}

func (p *Pages) specOf(name string) Spec {
	if p.Plans == nil {
		return p.Specs[name]
	}
	if plan := p.Plans(name); plan != nil {
		return Spec{plan.Spec.Written(), plan}
	}
	return Spec{}
}

// Results returns the last results in sinks, as results.Views does.
type Results interface {
	Last(ctx context.Context, sinks []string, choose func(all []results.Series) []results.Series) ([]results.Record, error)
}

// Handler answers GET and HEAD of the page, its files, results.csv and status.json.
func (p *Pages) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", p.serve)
	mux.HandleFunc("GET /results.csv", p.serveResults)
	mux.HandleFunc("GET /status.json", p.serveSummary)
	mux.HandleFunc("GET /page/{name}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache") // they change with the program
		http.ServeFileFS(w, r, files, "static/"+r.PathValue("name"))
	})
	return guarded(mux)
}

// serve answers with a pipeline if one is asked for, or if there is only one. Otherwise it answers
// with all of them.
func (p *Pages) serve(w http.ResponseWriter, r *http.Request) {
	q, now := r.URL.Query(), p.Now()
	all := p.standings(now)
	if s := asked(all, q); s != nil {
		show(w, r, http.StatusOK, "detail", p.detail(r.Context(), s, q, now))
		return
	}
	status := http.StatusOK
	if q.Get("pipeline") != "" {
		status = http.StatusNotFound
	}
	show(w, r, status, "overview", p.overview(all, q, now))
}

// asked returns the pipeline that a request asks for. If there is only one, it need not be named.
func asked(all []standing, q url.Values) *standing {
	if len(all) == 1 && q.Get("pipeline") == "" {
		return &all[0]
	}
	i := slices.IndexFunc(all, func(s standing) bool { return s.Name == q.Get("pipeline") })
	if i < 0 {
		return nil
	}
	return &all[i]
}

// texter is a page that can also be written as plain text.
type texter interface{ text(b *bytes.Buffer) }

// show writes a page as HTML to a browser, and as text to everybody else.
func show(w http.ResponseWriter, r *http.Request, status int, name string, data texter) {
	var b bytes.Buffer // so that an error does not leave half a page
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Vary", "Accept")
	if !strings.Contains(r.Header.Get("Accept"), "text/html") {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		data.text(&b)
		b = *bytes.NewBuffer(bytes.ReplaceAll(b.Bytes(), []byte("\u202f"), []byte(" "))) // as people type and search
	} else if err := templates.ExecuteTemplate(&b, name, data); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	} else {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
	}
	w.WriteHeader(status)
	_, _ = b.WriteTo(w) // nobody could be told of an error
}

const policy = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// guarded lets a page load nothing but its own files, and run nothing that stands in it. It refuses
// requests by a foreign name at a loopback address: a web site could direct its own name there, and
// would then read the page in a visitor's browser.
func guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		if at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok && at.IP.IsLoopback() && !dashboard.IsLocalName(r.Host) {
			http.Error(w, "This page is served on a loopback address, but was requested under another host name. Open it as localhost. "+
				"If you use a proxy on this machine, configure it to send localhost in the Host header.", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// shared are the standings of a moment, for all who look at that moment.
type shared struct {
	mu  sync.Mutex
	at  time.Time
	all []standing
}

// shareFor is how long standings are shown: half the time between two refreshes of a page.
const shareFor = 500 * time.Millisecond

func (p *Pages) standings(now time.Time) []standing {
	p.shared.mu.Lock()
	defer p.shared.mu.Unlock()
	if age := now.Sub(p.shared.at); age < 0 || age >= shareFor {
		snapshots := p.Pipelines()
		all := make([]standing, 0, len(snapshots))
		for i := range snapshots {
			if spec := p.specOf(snapshots[i].Name); spec.Plan != nil {
				all = append(all, p.standingOf(&snapshots[i], spec, now))
			}
		}
		p.shared.at, p.shared.all = now, all
	}
	return p.shared.all
}
