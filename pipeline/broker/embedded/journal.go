package embedded

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// journal has all changes of a registry, in order, in one file. replay.go makes a registry of them again.
type journal struct {
	path    string // "": kept only in memory
	changes []change
}

// change is a request that changes a registry.
type change struct {
	Method string          `json:"method"`
	Path   string          `json:"path"` // including its query
	Body   json.RawMessage `json:"body,omitempty"`

	// A registration has the numbers that it was given. Releases up to 0.9.0 neither read nor write them.
	ID      int `json:"id,omitempty"`
	Version int `json:"version,omitempty"`
}

func (c change) registers() bool { return c.Method == http.MethodPost }

// schema returns the schema in the body.
func (c change) schema() (sr.Schema, error) {
	var s sr.Schema
	if err := json.Unmarshal(c.Body, &s); err != nil {
		return s, invalid(err)
	}
	return s, nil
}

// erases reports whether the change is a permanent deletion of a subject or a version.
func (c change) erases() bool {
	_, query, _ := strings.Cut(c.Path, "?")
	values, _ := url.ParseQuery(query) // srfake ignores malformed parameters, too
	return c.Method == http.MethodDelete && strings.HasPrefix(c.Path, "/subjects/") && values.Get("permanent") == "true"
}

// target is what a change applies to.
type target struct {
	subject string // "": the whole registry
	version int    // 0: the whole subject
}

// target reads it from a path such as /config/SUBJECT or /subjects/SUBJECT/versions/2.
func (c change) target() target {
	path, _, _ := strings.Cut(c.Path, "?")
	parts := strings.Split(strings.TrimPrefix(path, "/"), "/")
	t := target{version: c.Version}
	if len(parts) > 1 {
		t.subject, _ = url.PathUnescape(parts[1]) // the HTTP server has accepted the path
	}
	if len(parts) > 3 {
		t.version, _ = strconv.Atoi(parts[3]) // deleteVersion only accepts numbers
	}
	return t
}

// maxRequest bounds a request's body. A schema of the largest size fits in it as
// JSON.
const maxRequest = 2 << 20

func readChange(req *http.Request) (change, error) {
	c := change{Method: req.Method, Path: req.URL.RequestURI()}
	body, err := io.ReadAll(http.MaxBytesReader(nil, req.Body, maxRequest))
	if err == nil && len(body) > 0 && !json.Valid(body) {
		err = errors.New("the request's body is not JSON")
	}
	if err != nil {
		return c, invalid(err)
	}
	c.Body = body
	return c, nil
}

// do sends the change to h without a network.
func (c change) do(h http.Handler) *answer {
	a := &answer{header: http.Header{}, status: http.StatusOK}
	req, err := http.NewRequest(c.Method, c.Path, bytes.NewReader(c.Body))
	if err != nil {
		refuse(a, err)
		return a
	}
	h.ServeHTTP(a, req)
	return a
}

// answer is a recorded response.
type answer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (a *answer) Header() http.Header         { return a.header }
func (a *answer) WriteHeader(status int)      { a.status = status }
func (a *answer) Write(b []byte) (int, error) { return a.body.Write(b) }
func (a *answer) ok() bool                    { return a.status < http.StatusMultipleChoices }

func (a *answer) write(w http.ResponseWriter) {
	for name, values := range a.header {
		w.Header()[name] = values
	}
	w.WriteHeader(a.status)
	w.Write(a.body.Bytes()) //nolint:errcheck // the client has gone
}

// read reads the file, if there is one.
func (j *journal) read() error {
	if j.path == "" {
		return nil
	}
	text, err := os.ReadFile(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &j.changes); err != nil {
		return fmt.Errorf("%s: %w", j.path, err)
	}
	return nil
}

// append adds a change.
func (j *journal) append(c change) error {
	if j.path == "" {
		return nil
	}
	j.changes = append(j.changes, c)
	return j.write()
}

// write replaces the whole file, so that a crash leaves either the old one or the new one.
func (j *journal) write() error {
	text, err := json.MarshalIndent(j.changes, "", " ")
	if err != nil {
		return err
	}
	draft, err := os.Create(j.path + ".new")
	if err != nil {
		return err
	}
	_, err = draft.Write(text)
	if err := errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return err
	}
	return os.Rename(draft.Name(), j.path)
}
