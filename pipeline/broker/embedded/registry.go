package embedded

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
)

// registry adds the checks of a real registry to srfake, which stores schemas and
// answers requests. The ids and versions of schemas are our own (numbers.go).
type registry struct {
	mu      sync.Mutex // held during a whole change: check, store and journal
	fake    http.Handler
	store   *srfake.Registry
	numbers *numbers
	journal *journal
}

// The codes of Confluent's API.
const (
	codeSchemaNotFound = 40403
	codeInvalidSchema  = 42201
	codeInvalidVersion = 42202
	codeIncompatible   = http.StatusConflict
)

// refusal is an error that is sent to the client.
type refusal struct {
	status, code int
	message      string
}

func (r *refusal) Error() string { return r.message }

func invalid(err error) error {
	return &refusal{http.StatusUnprocessableEntity, codeInvalidSchema, err.Error()}
}

// openRegistry makes a registry with the contents of the journal at path. Without a
// path it keeps nothing.
func openRegistry(path string) (*registry, error) {
	store := srfake.NewRegistry()
	// Modes are kept apart, where they have no effect. Stored journals may have changes that follow READONLY.
	modes := srfake.NewRegistry().Handler()
	fake := http.NewServeMux()
	fake.Handle("/", store.Handler())
	fake.Handle("/mode", modes)
	fake.Handle("/mode/", modes)
	r := &registry{store: store, fake: fake, numbers: newNumbers(), journal: &journal{path: path}}
	return r, r.replay()
}

func (r *registry) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", r.fake)
	mux.HandleFunc("GET /schemas/ids/{id}", r.byID(func(s sr.Schema) any { return s }))
	mux.HandleFunc("GET /schemas/ids/{id}/schema", r.byID(func(s sr.Schema) any { return s.Schema }))
	mux.Handle("POST /subjects/{subject}", r.fake)
	mux.HandleFunc("PUT /", unsupported)
	mux.HandleFunc("DELETE /", unsupported)
	mux.HandleFunc("PUT /config", r.change)
	mux.HandleFunc("PUT /config/{subject}", r.change)
	mux.HandleFunc("DELETE /config/{subject}", r.change)
	mux.HandleFunc("DELETE /subjects/{subject}", r.change)
	mux.HandleFunc("DELETE /subjects/{subject}/versions/{version}", r.deleteVersion)
	mux.HandleFunc("POST /subjects/{subject}/versions", r.register)
	mux.HandleFunc("POST /compatibility/subjects/{subject}/versions", r.check)
	mux.HandleFunc("POST /compatibility/subjects/{subject}/versions/{version}", r.check)
	return mux
}

// byID returns a handler that answers with a part of the schema that has an id. Unlike srfake, it still knows a schema whose
// subject was purged, so that the records with its id can be read.
func (r *registry) byID(part func(sr.Schema) any) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		id, _ := strconv.Atoi(req.PathValue("id")) // no schema has the id 0
		r.mu.Lock()
		s, found := r.numbers.schemas[id]
		r.mu.Unlock()
		if !found {
			refuse(w, &refusal{http.StatusNotFound, codeSchemaNotFound, "schema not found"})
			return
		}
		respond(w, http.StatusOK, part(s))
	}
}

// deleteVersion refuses "latest", because the journal has to say which version was deleted.
func (r *registry) deleteVersion(w http.ResponseWriter, req *http.Request) {
	if version, err := strconv.Atoi(req.PathValue("version")); err != nil || version < 1 {
		refuse(w, &refusal{http.StatusUnprocessableEntity, codeInvalidVersion, "the version to delete must be a positive number"})
		return
	}
	r.change(w, req)
}

// change applies and records a change of a level, or a deletion.
func (r *registry) change(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, err := readChange(req)
	if err == nil {
		err = checkSubject(req.PathValue("subject"))
	}
	if err == nil && c.Method == http.MethodPut {
		c.Body, err = levelBody(c.Body)
	}
	if err != nil {
		refuse(w, err)
		return
	}
	a := c.do(r.fake)
	if a.ok() {
		if err := r.record(c); err != nil {
			refuse(w, err)
			return
		}
	}
	a.write(w)
}

// record remembers a change that the store has accepted.
func (r *registry) record(c change) error {
	if err := r.numbers.note(c); err != nil {
		return err
	}
	return r.journal.append(c)
}

// register stores a version of a subject. If the subject has that version already,
// the answer is its id, without a check of compatibility.
func (r *registry) register(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, err := readChange(req)
	if err != nil {
		refuse(w, err)
		return
	}
	subject := req.PathValue("subject")
	schema, err := r.parse(c)
	if err != nil {
		refuse(w, err)
		return
	}
	lookup := change{Method: http.MethodPost, Path: "/subjects/" + url.PathEscape(subject), Body: c.Body}
	if found := lookup.do(r.fake); found.ok() {
		found.write(w)
		return
	}
	if c.Body, err = r.schemaBody(subject, c); err == nil {
		err = r.purge(subject)
	}
	if err != nil {
		refuse(w, err)
		return
	}
	reasons, err := r.compare(subject, schema)
	if err == nil && len(reasons) > 0 {
		err = &refusal{http.StatusConflict, codeIncompatible,
			fmt.Sprintf("the schema is incompatible with subject %s: %s", subject, strings.Join(reasons, "; "))}
	}
	if err != nil {
		refuse(w, err)
		return
	}
	id, err := r.add(c)
	if err != nil {
		refuse(w, err)
		return
	}
	respond(w, http.StatusOK, map[string]int{"id": id})
}

// add numbers, stores and records a registration.
func (r *registry) add(c change) (id int, err error) {
	s, err := c.schema()
	if err != nil {
		return 0, err
	}
	c.ID, c.Version = r.numbers.next(c.target().subject, s)
	if err := r.seed(c, s); err != nil {
		return 0, err
	}
	return c.ID, r.record(c)
}

// seed stores the schema of a registration under its numbers.
func (r *registry) seed(c change, s sr.Schema) (err error) {
	defer func() {
		if reason := recover(); reason != nil { // SeedSchema has no other way to refuse a schema
			err = invalid(fmt.Errorf("%v", reason))
		}
	}()
	r.store.SeedSchema(c.target().subject, c.Version, c.ID, s)
	return nil
}

// purge removes what is left of a soft-deleted subject. Real registries revive one that gets a new
// version, but 0.9.0 could not open a journal in which that happens.
func (r *registry) purge(subject string) error {
	if !r.numbers.softDeleted[subject] {
		return nil
	}
	c := change{Method: http.MethodDelete, Path: "/subjects/" + url.PathEscape(subject) + "?permanent=true"}
	if a := c.do(r.fake); !a.ok() && a.status != http.StatusNotFound { // The store forgets a subject whose versions are all erased.
		return invalid(fmt.Errorf("subject %s is deleted, but a soft-deleted schema refers to it; delete that schema permanently first", subject))
	}
	return r.record(c)
}

// check answers whether a schema could be registered.
func (r *registry) check(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	reasons, err := r.reasons(req)
	if err != nil {
		refuse(w, err)
		return
	}
	result := map[string]any{"is_compatible": len(reasons) == 0}
	if req.URL.Query().Get("verbose") == "true" {
		result["messages"] = append([]string{}, reasons...)
	}
	respond(w, http.StatusOK, result)
}

func (r *registry) reasons(req *http.Request) ([]string, error) {
	c, err := readChange(req)
	if err != nil {
		return nil, err
	}
	schema, err := r.parse(c)
	if err != nil {
		return nil, err
	}
	subject, version := req.PathValue("subject"), req.PathValue("version")
	if version == "" {
		return r.compare(subject, schema)
	}
	l, err := r.level(subject)
	if err != nil {
		return nil, err
	}
	var stored sr.SubjectSchema
	if err := r.get(&stored, "subjects", subject, "versions", version); err != nil {
		return nil, err
	}
	return r.compareWith(l, schema, stored)
}

// parse reads the schema of a request, and the schemas that it refers to. It returns nil for
// one that is not Avro.
func (r *registry) parse(c change) (*format.Schema, error) {
	s, err := c.schema()
	if err != nil {
		return nil, err
	}
	texts, err := r.references(s, nil)
	if err != nil {
		return nil, err
	}
	if s.Type != sr.TypeAvro {
		return nil, nil // it is stored as it is
	}
	parsed, err := avro.ParseSchema(s.Schema, texts...)
	if err != nil {
		return nil, invalid(err)
	}
	return parsed, nil
}

// references appends the texts of the schemas that s refers to. Each comes after
// those that it refers to itself. The recursion ends, because stored schemas cannot
// refer to each other in a circle.
func (r *registry) references(s sr.Schema, texts []string) ([]string, error) {
	for _, ref := range s.References {
		stored, ok := r.store.GetSchema(ref.Subject, ref.Version)
		if !ok {
			return nil, invalid(fmt.Errorf("reference %s: subject %s has no version %d", ref.Name, ref.Subject, ref.Version))
		}
		var err error
		if texts, err = r.references(stored.Schema, texts); err != nil {
			return nil, err
		}
		texts = append(texts, stored.Schema.Schema)
	}
	return texts, nil
}

// get sends a request to the store, and returns a refusal as an error. A subject without a level of its own has the global one.
func (r *registry) get(into any, path ...string) error {
	for i, p := range path {
		path[i] = url.PathEscape(p)
	}
	a := change{Method: http.MethodGet, Path: "/" + strings.Join(path, "/") + "?defaultToGlobal=true"}.do(r.fake)
	if a.ok() {
		return json.Unmarshal(a.body.Bytes(), into)
	}
	var e struct {
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}
	if err := json.Unmarshal(a.body.Bytes(), &e); err != nil {
		return err
	}
	return &refusal{a.status, e.Code, e.Message}
}

func refuse(w http.ResponseWriter, err error) {
	r := &refusal{http.StatusInternalServerError, http.StatusInternalServerError, err.Error()}
	errors.As(err, &r)
	respond(w, r.status, map[string]any{"error_code": r.code, "message": r.message})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body) //nolint:errcheck // the client has gone
}
