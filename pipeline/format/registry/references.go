package registry

import (
	"context"
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/twmb/franz-go/pkg/sr"
)

// This file parses a schema with those that it refers to.

// follower asks for the schema that a reference names.
type follower func(context.Context, sr.SchemaReference) (sr.Schema, error)

// errUnknown is the end of an error about a reference. Another node of the registry may know it.
var errUnknown = errors.New("which the registry does not know")

// follow is the follower of Confluent's API. A version that is soft-deleted still serves those that refer to it.
func (r *Client) follow(ctx context.Context, ref sr.SchemaReference) (sr.Schema, error) {
	type referenceTo versionOf
	s, err := inquiry.Once(ctx, referenceTo{r, ref.Subject, ref.Version}, func(ctx context.Context) (sr.SubjectSchema, error) {
		return r.client.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
	})
	if isNotFound(err) {
		err = &SchemaError{fmt.Errorf("the schema refers to version %d of subject %s, %w", ref.Version, ref.Subject, errUnknown)}
	}
	return s.Schema, err
}

// parse reads a schema and the schemas that it refers to.
func parse(ctx context.Context, s sr.Schema, follow follower) (*format.Schema, error) {
	f, ok := formats.Registered(s.Type.String())
	if !ok {
		return nil, &SchemaError{fmt.Errorf("the schema is of type %s, which is not supported", s.Type)}
	}
	others := &needed{follow: follow, met: map[version]bool{}}
	if err := others.add(ctx, s.References); err != nil {
		return nil, err
	}
	parsed, err := f.Parse(s.Schema, others.texts)
	if err != nil {
		return nil, &SchemaError{err}
	}
	return parsed, nil
}

// needed holds the schemas that one refers to. Each is there once, however many refer
// to it.
type needed struct {
	follow follower
	texts  []format.Reference // each after those that it refers to
	size   int                // of all texts, bytes
	met    map[version]bool
}

// version is one of a subject's schemas.
type version struct {
	subject string
	number  int
}

// mostNeeded limits how many schemas one may refer to, directly or through others: each
// is a request.
const mostNeeded = 100

// add adds the schemas that a schema refers to.
func (n *needed) add(ctx context.Context, refs []sr.SchemaReference) error {
	for _, ref := range refs {
		v := version{ref.Subject, ref.Version}
		if n.met[v] {
			continue
		}
		if n.met[v] = true; len(n.met) > mostNeeded {
			return &SchemaError{fmt.Errorf("the schema refers to more than %d other schemas", mostNeeded)}
		}
		s, err := n.follow(ctx, ref)
		if err != nil {
			return err
		}
		if n.size += len(s.Schema); n.size > format.MaxSchema {
			return &SchemaError{fmt.Errorf("the referenced schemas have more than %d bytes in total", format.MaxSchema)}
		}
		if err := n.add(ctx, s.References); err != nil {
			return err
		}
		n.texts = append(n.texts, format.Reference{Name: ref.Name, Text: s.Schema})
	}
	return nil
}
