package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/connect"
)

// answering starts a registry that answers by path, and counts the requests.
func answering(t *testing.T, answer func(path string) (status int, body string)) (r *Client, asked *int) {
	t.Helper()
	asked = new(int)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		*asked++
		status, body := answer(req.URL.Path)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body) // the client sees what is cut short
	}))
	t.Cleanup(s.Close)
	r, err := New(connect.Open("source", s.URL), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return r, asked
}

// referring returns a registry's answer: a schema that refers to version 1 of subjects.
func referring(text string, subjects ...string) string {
	answer := map[string]any{"schema": text}
	var refs []map[string]any
	for _, s := range subjects {
		refs = append(refs, map[string]any{"name": s, "subject": s, "version": 1})
	}
	if len(refs) > 0 {
		answer["references"] = refs
	}
	data, _ := json.Marshal(answer) // strings always marshal
	return string(data)
}

// Each schema that a schema refers to is asked for once, up to a limit. If something is
// wrong with one of them, the schema is wrong, and nothing waits for it.
func TestReferences(t *testing.T) {
	const root = "/schemas/ids/7"
	huge := strings.Repeat("x", 4<<20)
	var names []string
	for i := range 300 {
		names = append(names, fmt.Sprintf("s%d", i))
	}
	for name, c := range map[string]struct {
		answer func(path string) (int, string)
		most   int // requests
		want   string
	}{
		"an unknown subject": {
			func(path string) (int, string) {
				if path == root {
					return 200, referring(`"gone"`, "gone")
				}
				return 404, `{"error_code":40401,"message":"Subject not found"}`
			}, 2, "the schema refers to version 1 of subject gone, which the registry does not know",
		},
		"an unknown version": {
			func(path string) (int, string) {
				if path == root {
					return 200, referring(`"gone"`, "gone")
				}
				return 404, `{"error_code":40402,"message":"Version not found"}`
			}, 2, "the schema refers to version 1 of subject gone, which the registry does not know",
		},
		"an answer too long": {
			func(path string) (int, string) {
				if path == root {
					return 200, referring(`"long"`, "a")
				}
				return 200, referring(strings.Repeat("x", connect.MaxAnswer))
			}, 2, "the registry's response is larger than 8 MiB",
		},
		"the same one often": {
			func(path string) (int, string) {
				if path == root {
					return 200, referring(`"long"`, slices.Repeat([]string{"a"}, 300)...)
				}
				return 200, referring(`"long"`)
			}, 2, "<nil>",
		},
		"itself": {func(string) (int, string) { return 200, referring(`"long"`, "a") }, 2, "<nil>"},
		"a tree": {
			func(path string) (int, string) {
				var depth int
				if _, err := fmt.Sscanf(path, "/subjects/d%d/", &depth); err == nil && depth == 16 {
					return 200, referring(`"long"`)
				}
				return 200, referring(`"long"`, fmt.Sprint("d", depth+1), fmt.Sprint("d", depth+1))
			}, 17, "<nil>",
		},
		"too many": {
			func(path string) (int, string) {
				if path == root {
					return 200, referring(`"long"`, names...)
				}
				return 200, referring(`"long"`)
			}, 101, "the schema refers to more than 100 other schemas",
		},
		"a chain without end": {
			func(path string) (int, string) {
				var depth int
				_, _ = fmt.Sscanf(path, "/subjects/d%d/", &depth) // 0 for the first
				return 200, referring(`"long"`, fmt.Sprint("d", depth+1))
			}, 101, "the schema refers to more than 100 other schemas",
		},
		"too much": {
			func(path string) (int, string) {
				if path == root {
					return 200, referring(`"long"`, names...)
				}
				return 200, referring(huge)
			}, 2, "the referenced schemas have more than 1048576 bytes in total",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, asked := answering(t, c.answer)
			ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
			defer cancel()
			schema, err := r.ByID(ctx, "t-value", 7)
			if fmt.Sprint(err) != c.want || (schema == nil) != (err != nil) || *asked > c.most {
				t.Errorf("%d requests, at most %d: %v, want %s", *asked, c.most, err, c.want)
			}
		})
	}
}

// An answer that is too long counts as an answer, whatever was asked: the request is
// not repeated.
func TestLatestAnswerBound(t *testing.T) {
	r, asked := answering(t, func(string) (int, string) { return 200, referring(strings.Repeat("x", connect.MaxAnswer)) })
	schema, err := r.Latest(context.Background(), "a")
	if schema != nil || fmt.Sprint(err) != connect.ErrAnswer.Error() || *asked != 1 {
		t.Errorf("%d requests: %v, %v", *asked, schema, err)
	}
}

func TestSoftDeletedReference(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch {
		case req.URL.Path == "/schemas/ids/7":
			fmt.Fprint(w, referring(`"long"`, "a"))
		case req.URL.Query().Get("deleted") == "true":
			fmt.Fprint(w, referring(`"long"`))
		default:
			http.Error(w, `{"error_code":40402,"message":"Version not found"}`, http.StatusNotFound)
		}
	}))
	defer s.Close()
	r, err := New(connect.Open("source", s.URL), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if schema, err := r.ByID(t.Context(), "t-value", 7); schema == nil {
		t.Errorf("no schema: %v", err)
	}
}

// The answers are those of Apicurio 3.0.9, shortened.
func TestGlobalIDsOfEachType(t *testing.T) {
	for kind, c := range map[string]struct{ schema, imported, want string }{
		"AVRO":     {`{"type":"record","name":"r","fields":[{"name":"x","type":"double"}]}`, "", "AVRO x"},
		"JSON":     {`{"$ref":"other"}`, `{"properties":{"x":{"type":"number"}}}`, "JSON x"},
		"PROTOBUF": {`import public "other";`, `message M { optional double x = 1; }`, "PROTOBUF x"},
		"XSD":      {want: "the schema is of type XSD, which is not supported"},
	} {
		r, _ := answering(t, func(path string) (int, string) {
			return 200, map[string]string{
				"/search/artifacts":                                     `{"artifacts":[{"id":"t-value","type":"` + kind + `"}],"count":1}`,
				"/ids/globalIds/7":                                      c.schema,
				"/ids/globalIds/7/references":                           `[{"artifactId":"a/b","version":"1.0","name":"other"}]`,
				"/groups/default/artifacts/a/b/versions/1.0":            c.imported,
				"/groups/default/artifacts/a/b/versions/1.0/references": `[]`,
			}[strings.TrimPrefix(path, "/apis/registry/v2")]
		})
		schema, err := r.Find(t.Context(), "t-value", GlobalID(7))
		got := fmt.Sprint(err)
		if schema != nil {
			got = schema.Encoding().SchemaType() + " " + schema.Fields()[0].Path
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", kind, got, c.want)
		}
	}
}
