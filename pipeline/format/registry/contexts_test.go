package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/format"
)

// contexts is a registry like Confluent's. Each context numbers its schemas from 1. A subject
// without a context is looked for in all of them, and an id without a subject in the first.
type contexts struct {
	t     *testing.T
	has   map[string]map[string][]string // the schemas of a context's subjects, by id
	paths []string                       // that were asked for
}

func (c *contexts) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path, within := r.URL.Path, ""
	c.paths = append(c.paths, path)
	if rest, ok := strings.CutPrefix(path, "/contexts/"); ok {
		within, path, _ = strings.Cut(rest, "/")
		path = "/" + path
	}
	parts := strings.Split(path, "/")
	subject, id := r.URL.Query().Get("subject"), 0
	if _, err := fmt.Sscanf(path, "/schemas/ids/%d", &id); err != nil {
		subject = parts[min(2, len(parts)-1)]
		if parts[1] == "compatibility" {
			subject = parts[3]
		}
	}
	for _, name := range []string{".a", ".b"} {
		schemas := c.has[name][subject]
		if within != "" && within != name || len(schemas) == 0 && subject != "" {
			continue
		}
		if subject == "" {
			schemas = c.has[name]["mount-value"]
		}
		answer := map[string]any{"id": len(schemas), "version": 1, "subject": subject, "schema": schemas[max(id, 1)-1], "is_compatible": true}
		if err := json.NewEncoder(w).Encode(answer); err != nil {
			c.t.Error(err)
		}
		return
	}
	w.WriteHeader(http.StatusNotFound)
	fmt.Fprint(w, `{"error_code":40403,"message":"Schema not found"}`)
}

func record(field string) string {
	return fmt.Sprintf(`{"type":"record","name":"r","fields":[{"name":%q,"type":"double"}]}`, field)
}

func twoContexts(t *testing.T, path string) (*Client, *contexts) {
	c := &contexts{t: t, has: map[string]map[string][]string{
		".a": {"mount-value": {record("az")}, "both-value": {record("a")}},
		".b": {"dome-value": {record("temp")}, "both-value": {record("b")}},
	}}
	s := httptest.NewServer(c)
	t.Cleanup(s.Close)
	r, err := New(connect.Open("source", s.URL+path), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return r, c
}

func fieldOf(t *testing.T, schema *format.Schema, err error) string {
	t.Helper()
	if err != nil || schema == nil {
		t.Fatal(schema, err)
	}
	return schema.Fields()[0].Name
}

// Subjects of different contexts may have different schemas of one id. Each gets its own, in
// whatever order they are asked for.
func TestIDsBelongToSubjects(t *testing.T) {
	want := map[string]string{"mount-value": "az", "dome-value": "temp"}
	for _, order := range [][]string{{"mount-value", "dome-value"}, {"dome-value", "mount-value"}} {
		for _, latest := range []bool{false, true} {
			r, _ := twoContexts(t, "")
			for _, subject := range order {
				if latest {
					schema, err := r.Latest(context.Background(), subject)
					if got := fieldOf(t, schema, err); got != want[subject] {
						t.Errorf("the latest schema of %s has %s, want %s", subject, got, want[subject])
					}
				}
			}
			for _, subject := range slices.Concat(order, order) {
				schema, err := r.ByID(context.Background(), subject, 1)
				if got := fieldOf(t, schema, err); got != want[subject] {
					t.Errorf("id 1 of %s has %s, want %s", subject, got, want[subject])
				}
			}
		}
	}
}

// A URL may name a context. Then every request is for this context.
func TestURLOfContext(t *testing.T) {
	ctx := context.Background()
	for path, want := range map[string]string{"/contexts/.a": "a", "/contexts/.b/": "b"} {
		r, c := twoContexts(t, path)
		latest, err := r.Latest(ctx, "both-value")
		if got := fieldOf(t, latest, err); got != want {
			t.Errorf("%s: the latest schema has %s, want %s", path, got, want)
		}
		r.known = map[named]*format.Schema{}
		schema, err := r.ByID(ctx, "both-value", 1)
		if got := fieldOf(t, schema, err); got != want {
			t.Errorf("%s: id 1 has %s, want %s", path, got, want)
		}
		if _, err := r.Register(ctx, "both-value", latest); err != nil {
			t.Error(err)
		}
		outside := slices.DeleteFunc(slices.Clone(c.paths), func(asked string) bool { return strings.HasPrefix(asked, strings.TrimSuffix(path, "/")+"/") })
		if len(c.paths) < 4 || len(outside) > 0 {
			t.Errorf("%s: asked for %q, outside the context %q", path, c.paths, outside)
		}
	}
}

// foundAs starts a registry whose latest version of s-value has id 7, the field "found" and the given name of its
// subject. Registering gives id 9, a request for an id gives the field "own", and the list of versions is not found.
// It returns the paths that were asked for.
func foundAs(t *testing.T, path, subject string) (*Client, *[]string) {
	var asked []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		asked = append(asked, req.URL.Path)
		if req.Method == http.MethodGet && strings.HasSuffix(req.URL.Path, "/versions") {
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"error_code":40401,"message":"Subject not found"}`)
			return
		}
		answer := map[string]any{"id": 9, "schema": record("own"), "is_compatible": true}
		if req.Method == http.MethodGet && strings.HasSuffix(req.URL.Path, "/latest") {
			answer = map[string]any{"id": 7, "version": 1, "subject": subject, "schema": record("found")}
		}
		if err := json.NewEncoder(w).Encode(answer); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(s.Close)
	r, err := New(connect.Open("sink", s.URL+path), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return r, &asked
}

// Confluent answers with the latest version in any context if the default one lacks the subject. The id of that version
// may stand for another schema in the default context, now or once the subject is registered there.
func TestLatestVersionOfAnotherContext(t *testing.T) {
	for _, c := range []struct {
		path, subject string
		isOwn         bool
	}{
		{"", "s-value", true},
		{"", ":.staging:s-value", false},
		{"/contexts/:.:", "s-value", true},
		{"/contexts/:.:", ":.staging:s-value", false},
		{"/contexts/.staging", ":.staging:s-value", true},
		{"/contexts/staging/", ":.staging:s-value", true},
		{"/contexts/:.staging:", ":.staging:s-value", true},
	} {
		t.Run(c.path+" "+c.subject, func(t *testing.T) {
			r, asked := foundAs(t, c.path, c.subject)
			ctx := inquiry.OfExistingSink(inquiry.Join(t.Context()))
			latest, err := r.Latest(ctx, "s-value")
			if got := fieldOf(t, latest, err); got != "found" {
				t.Errorf("the latest schema has the field %s", got)
			}
			wantField, wantID, wantAsked := "own", int32(9), 4
			if c.isOwn {
				wantField, wantID, wantAsked = "found", 7, 1
			}
			byID, err := r.ByID(ctx, "s-value", 7)
			if got := fieldOf(t, byID, err); got != wantField {
				t.Errorf("id 7 has the field %s, want %s", got, wantField)
			}
			if id, err := r.Register(ctx, "s-value", latest); id != wantID || err != nil {
				t.Errorf("registering gives %d, %v, want id %d", id, err, wantID)
			}
			if len(*asked) != wantAsked {
				t.Errorf("asked for %q, want %d requests", *asked, wantAsked)
			}
		})
	}
}

func TestNewSinkTakesNoIDFromAnUnlistedVersion(t *testing.T) {
	r, _ := foundAs(t, "", "s-value")
	ctx := inquiry.Join(t.Context())
	latest, err := r.Latest(ctx, "s-value")
	if err != nil {
		t.Fatal(err)
	}
	if id, err := r.Register(ctx, "s-value", latest); id != 9 || err != nil {
		t.Errorf("registering gives %d, %v, want id 9", id, err)
	}
}
