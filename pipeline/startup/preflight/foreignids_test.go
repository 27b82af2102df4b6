package preflight

import (
	"context"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// twoVersions is a registry whose records all have the first version of their subject.
type twoVersions struct {
	Schemas
	all    []*format.Schema
	listed int
}

func (*twoVersions) IDs(context.Context, int, string, []*kgo.Record) ([]registry.ID, error) {
	return []registry.ID{{Number: 1}}, nil
}

func (r *twoVersions) ByID(context.Context, int, string, registry.ID, time.Duration) (*format.Schema, error) {
	return r.all[0], nil
}

func (r *twoVersions) Versions(context.Context, int, string) ([]*format.Schema, error) {
	r.listed++
	return r.all, nil
}

// A list of versions is a request for each, and a reader waits for them.
func TestVersionsAreListedOnceForAllPartitions(t *testing.T) {
	schemas := &twoVersions{}
	for values := range 2 {
		version, err := avro.ExampleSchema("t", 1+values)
		if err != nil {
			t.Fatal(err)
		}
		schemas.all = append(schemas.all, version)
	}
	c := &check{Known: Known{Limits: Limits{Registry: time.Minute}}, schemas: schemas}
	recent := c.checkIDsLater(&Topic{Name: "t", registered: schemas.all[1]})
	for range 3 {
		if lines := recent(t.Context(), nil); lines != nil || schemas.listed != 1 {
			t.Fatalf("got %v, after %d lists", lines, schemas.listed)
		}
	}
}
