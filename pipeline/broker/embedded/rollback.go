package embedded

// This file keeps out of the journal what 0.9.0 would refuse, because that release could then not open the folder. It sends
// every stored change to srfake 1.8, which is stricter than today's.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

func unsupported(w http.ResponseWriter, req *http.Request) {
	const status = http.StatusMethodNotAllowed
	refuse(w, &refusal{status, status, fmt.Sprintf("this registry does not support %s %s", req.Method, req.URL.Path)})
}

// partialContext matches the names that only today's srfake takes for other spellings, such as :.:a for a.
var partialContext = regexp.MustCompile(`^:\.(:|[^:]*$)`)

func checkSubject(name string) error {
	if len(name) > 255 || strings.Contains(name, "\x00") || partialContext.MatchString(name) {
		return invalid(errors.New("the name of a subject cannot have more than 255 bytes, a NUL, or an empty or unfinished context"))
	}
	return nil
}

// levelBody returns the body to store for a request that sets a compatibility level.
func levelBody(body []byte) ([]byte, error) {
	var fields map[string]sr.CompatibilityLevel
	if json.Unmarshal(body, &fields) != nil || len(fields) != 1 || fields["compatibility"] == 0 {
		return nil, &refusal{http.StatusUnprocessableEntity, sr.ErrInvalidCompatibilityLevel.Code,
			`only the compatibility level can be set, as in {"compatibility": "FULL"}`}
	}
	return json.Marshal(fields)
}

// schemaBody returns the body to store for a registration, without further fields of the request.
func (r *registry) schemaBody(subject string, c change) ([]byte, error) {
	s, err := c.schema()
	if err != nil {
		return nil, err
	}
	if r.refersTo(s, subject) {
		return nil, invalid(errors.New("a schema cannot refer to its own subject, even through other schemas"))
	}
	if rules := s.SchemaRuleSet; rules != nil && (rules.EnableAt != "" || len(rules.EncodingRules) > 0) {
		return nil, invalid(errors.New("this registry does not support enableAt and encodingRules"))
	}
	body, _ := json.MarshalIndent(s, "  ", " ") // as it stands in the journal; it came from JSON
	if len(body) > 1<<20 {
		return nil, invalid(errors.New("the schema takes more than 1 MiB as JSON"))
	}
	return body, checkSubject(subject)
}

func (r *registry) refersTo(s sr.Schema, subject string) bool {
	return slices.ContainsFunc(s.References, func(ref sr.SchemaReference) bool {
		stored, _ := r.store.GetSchema(ref.Subject, ref.Version) // parse has found it
		return ref.Subject == subject || r.refersTo(stored.Schema, subject)
	})
}
