package results

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file explains why a record cannot be decoded, and tells that apart from a failure of the registry.

// UnreadableError says why one record cannot be decoded, although the next one may be. Any other error of decoding means
// that the registry does not answer, or has refused the request.
type UnreadableError struct {
	Err error
	// NoSchema means that the record has a schema id for which there is no usable schema. Either the record is damaged,
	// or the registry is missing or the wrong one, which only the topic's other records can show.
	NoSchema bool
}

func (e *UnreadableError) Error() string { return e.Err.Error() }
func (e *UnreadableError) Unwrap() error { return e.Err }

func unreadablef(text string, args ...any) error {
	return &UnreadableError{Err: fmt.Errorf(text, args...)}
}

// located adds the position of a record to an error.
func located(r *kgo.Record, err error) error {
	return fmt.Errorf("topic %s, partition %d, offset %d: %w", r.Topic, r.Partition, r.Offset, err)
}

var errNoRegistry = errors.New("the record has a schema id, but no schema registry is configured. " +
	"Pass one, for example with --sink-registry http://localhost:28081")

// askAgainAfter is how long a decoder remembers the ids that have no usable schema, so that it does not ask the registry
// for each of their records. It has to forget them, because a replica of a registry can lag behind.
const askAgainAfter = 5 * time.Second

// schemaKey identifies a schema, since an id can mean different schemas for different topics.
type schemaKey struct {
	topic string
	id    registry.ID
}

// findSchema returns the schema that a record of a topic names.
func (d *decoder) findSchema(ctx context.Context, topic string, id registry.ID) (*format.Schema, error) {
	if d.registry == nil {
		return nil, &UnreadableError{Err: errNoRegistry, NoSchema: true}
	}
	if time.Since(d.noSchemaSince) > askAgainAfter {
		d.noSchema = map[schemaKey]error{}
		d.noSchemaSince = time.Now()
	}
	key := schemaKey{topic, id}
	if err := d.noSchema[key]; err != nil {
		return nil, err
	}
	schema, err := d.registry.Find(ctx, topic+"-value", id)
	if schema == nil && err == nil {
		err = fmt.Errorf("the %s registry does not know the schema id %v; "+
			"check that it is the right registry for this topic", d.registry.Name, id)
	} else if !errors.As(err, new(*registry.SchemaError)) {
		return schema, err
	}
	d.noSchema[key] = &UnreadableError{Err: err, NoSchema: true}
	return nil, d.noSchema[key]
}

// invalidJSON explains the error of a json.Decoder, which says no more than "EOF" for a truncated text.
func invalidJSON(text []byte, err error) error {
	cause := cmp.Or(json.Unmarshal(text, new(json.RawMessage)), err)
	return unreadablef("the value is not valid JSON: %w (in %+.40q)", cause, text)
}
