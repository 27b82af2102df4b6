package bench

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/aggrun/aggrun/spec"
)

// The registry may be shared with production, so a benchmark must neither touch other subjects nor delete permanently.
func TestOwnSubjectsAreSoftDeleted(t *testing.T) {
	var mu sync.Mutex
	var changes []string
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			io.WriteString(w, `["bench-1a-0-value", "orders-value", "bench-1a-1-value"]`)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		changes = append(changes, r.Method+" "+r.URL.RequestURI())
		io.WriteString(w, "[1]")
	}))
	defer registry.Close()

	if err := (Cluster{}).clearSubjects(t.Context(), spec.SourceRegistry, registry.URL, "bench-1a"); err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	defer mu.Unlock()
	want := []string{"DELETE /subjects/bench-1a-0-value", "DELETE /subjects/bench-1a-1-value"}
	if !slices.Equal(changes, want) {
		t.Errorf("got %q, want %q", changes, want)
	}
}
