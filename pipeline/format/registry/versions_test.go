package registry

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/inquiry"
)

func TestHowLongALatestSchemaIsKept(t *testing.T) {
	for _, c := range []struct {
		name  string
		of    func(context.Context) context.Context
		after int // requests for the id once the inquiry has ended
	}{
		{"for good", func(ctx context.Context) context.Context { return ctx }, 0},
		{"in passing", inquiry.InPassing, 1},
	} {
		r, asked := answering(t, func(string) (int, string) {
			return http.StatusOK, strings.Replace(referring(record("a")), "{", `{"id":7,"version":1,`, 1)
		})
		ctx := inquiry.With(t.Context(), &inquiry.Answers{})
		latest, err := r.Latest(c.of(ctx), "s-value")
		if err != nil {
			t.Fatal(err)
		}
		if byID, _ := r.ByID(ctx, "s-value", 7); byID != latest || *asked != 1 {
			t.Errorf("%s: the inquiry has made %d requests, want 1", c.name, *asked)
		}
		inquiry.End(ctx)
		if byID, _ := r.ByID(ctx, "s-value", 7); byID == nil || *asked != 1+c.after {
			t.Errorf("%s: %d requests have followed, want %d", c.name, *asked-1, c.after)
		}
	}
}
