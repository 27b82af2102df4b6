package registry

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/connect"
)

// A registry's answer is read up to a limit. A larger answer gives an error and no
// schema.
func TestRegistryAnswerBound(t *testing.T) {
	size := connect.MaxAnswer
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		const head, foot = `{"schema":"`, `"}`
		_, _ = io.WriteString(w, head+strings.Repeat("x", size-len(head+foot))+foot) // the client notices an answer that is cut short
	}))
	defer s.Close()
	r, err := New(connect.Open("source", s.URL), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		size int
		want string
	}{
		{connect.MaxAnswer, "the schema has 8388595 bytes, which is over the limit of 1048576"},
		{connect.MaxAnswer + 1, "the registry's response is larger than 8 MiB"},
	} {
		size = c.size
		if schema, err := r.ByID(context.Background(), "t-value", 7); schema != nil || err == nil || err.Error() != c.want {
			t.Errorf("%d bytes: %v, %v, want %s", c.size, schema, err, c.want)
		}
	}
}
