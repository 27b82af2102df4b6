package preflight

import (
	"context"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// unwrap makes the names of a topic's types begin where its source says.
func unwrap(ctx context.Context, c *check, a *Topic) (err error) {
	if a.latest != nil {
		a.Schemas, err = unwrapSubject(ctx, c, a)
	} else if a.untyped = len(a.Schemas) > 0; a.untyped {
		var wrong error
		if a.Schemas, wrong = unwrapped(c, a.Source, a.Schemas...); wrong != nil {
			f := finding.New(finding.WithinUnmatched, "Recent records from topic %s have no nested record at the path of within",
				a.Name)
			c.warnAtEach(f.On(a.Name).With("reason", wrong), wrong, "Check the within setting of the source.")
		}
	}
	a.unwrapped = err == nil
	return withCode(finding.WithinMissing, "", err)
}

// unwrapSubject unwraps the latest schema of a topic, or else the other versions of its subject.
func unwrapSubject(ctx context.Context, c *check, a *Topic) ([]*format.Schema, error) {
	if types, err := unwrapped(c, a.Source, a.latest); err == nil {
		return types, nil
	}
	versions, err := c.schemas.Versions(ctx, a.Source, a.Name+"-value")
	if err != nil {
		return nil, err
	}
	return unwrapped(c, a.Source, append(versions, a.latest)...)
}

// unwrapped returns the schemas that have a record at within, with the source's names. If none has
// one, the error is a Stop.
func unwrapped(c *check, source int, schemas ...*format.Schema) (types []*format.Schema, err error) {
	s := c.plan.Spec.Sources[source]
	for _, schema := range schemas {
		if schema, err = schema.Within(s.Within); err == nil {
			types = append(types, schema.Called(c.plan.Names(source)))
		}
	}
	if len(types) == 0 && err != nil {
		return nil, stream.StopAt(c.plan.Spec.Errorf(s.Path+".within", "%v", err))
	}
	return types, nil
}
