package localrun

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/sr"
)

// Registry is a schema registry in memory, for one goroutine. It has ids and no subjects, so
// trials that share it cannot affect each other, and they parse each schema once.
type Registry struct {
	Client  *registry.Client
	schemas []sr.Schema // by id, less 1
	ids     map[string]int32
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry {
	r := &Registry{ids: map[string]int32{}}
	r.Client = registry.Over(r)
	return r
}

// Register returns the id of a schema of a type, such as AVRO. The subject of a reference is its id.
func (r *Registry) Register(schemaType, text string, references []format.Reference) (int32, error) {
	s := sr.Schema{Schema: text}
	if err := s.Type.UnmarshalText([]byte(schemaType)); err != nil {
		return 0, err
	}
	for i, ref := range references {
		id := r.add(sr.Schema{Schema: ref.Text, Type: s.Type})
		s.References = append(s.References, sr.SchemaReference{Name: ref.Name, Subject: strconv.Itoa(int(id)), Version: i + 1})
	}
	return r.add(s), nil
}

func (r *Registry) add(s sr.Schema) int32 {
	key := fmt.Sprint(s.Type, s.References, s.Schema)
	if r.ids[key] == 0 {
		r.schemas = append(r.schemas, s)
		r.ids[key] = int32(len(r.schemas))
	}
	return r.ids[key]
}

// RoundTrip implements http.RoundTripper.
func (r *Registry) RoundTrip(req *http.Request) (*http.Response, error) {
	status, answer := r.answer(req)
	body, err := json.Marshal(answer)
	return &http.Response{StatusCode: status, Body: io.NopCloser(bytes.NewReader(body)), Request: req}, err
}

// byID matches the requests for a schema and for a reference.
var byID = regexp.MustCompile(`^/schemas/ids/(\d+)$|^/subjects/(\d+)/versions/\d+$`)

func (r *Registry) answer(req *http.Request) (status int, answer any) {
	var s sr.Schema
	var id int
	if found := byID.FindStringSubmatch(req.URL.Path); found != nil {
		id, _ = strconv.Atoi(found[1] + found[2])
	}
	switch {
	case id > 0 && id <= len(r.schemas):
		return http.StatusOK, r.schemas[id-1]
	case strings.HasPrefix(req.URL.Path, "/subjects/") && req.Method == http.MethodPost && json.NewDecoder(req.Body).Decode(&s) == nil:
		return http.StatusOK, map[string]int32{"id": r.add(s)}
	}
	return http.StatusNotFound, map[string]int{"error_code": sr.ErrSubjectNotFound.Code}
}
