package registry

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/sr"
)

// This file finds schemas by the several kinds of ids that serializers write.

// ID is how a record names its writer schema: by an id of Confluent's API, by a GUID, or by a global
// id of Apicurio.
type ID struct {
	// Number is the id of Confluent's API. Other kinds have a negative number, which stands for them
	// in checkpoints. If the spec reads fields of keys, a checkpoint's number stands for the schemas of
	// both key and value.
	Number    int32
	high, low uint64 // the GUID, if it is one
	message   string
}

// WithMessage returns the id of one message of a Protobuf schema, for records that name it in a header.
// chosen is what other records have between the id and the message.
func (id ID) WithMessage(chosen string) ID {
	id.message = chosen
	return id
}

// Message returns what WithMessage has added, or "".
func (id ID) Message() string { return id.message }

// GlobalID returns the ID for a global id of Apicurio, which must not be negative. Global ids count
// versions, so the same number can be another schema in Confluent's API.
func GlobalID(n int32) ID { return ID{Number: ^n} }

// GUID returns the ID for a GUID.
func GUID(guid [16]byte) ID {
	high, low := binary.BigEndian.Uint64(guid[:]), binary.BigEndian.Uint64(guid[8:])
	return ID{Number: int32(high>>32^low) | -1<<31, high: high, low: low}
}

func (id ID) isGUID() bool { return id.high|id.low != 0 }

// String returns the id for messages.
func (id ID) String() string {
	switch {
	case id.isGUID():
		return fmt.Sprintf("%08x-%04x-%04x-%04x-%012x", id.high>>32, uint16(id.high>>16), uint16(id.high), id.low>>48, id.low<<16>>16)
	case id.Number < 0:
		return fmt.Sprintf("%d (an Apicurio global id)", ^id.Number)
	}
	return fmt.Sprint(id.Number)
}

// Find is ByID for an id of any kind. A registry without that kind does not know the id.
func (r *Client) Find(ctx context.Context, subject string, id ID) (*format.Schema, error) {
	schema, err := r.findWhole(ctx, subject, id)
	if schema == nil || id.message == "" {
		return schema, err
	}
	if schema, _, err = schema.Message([]byte(id.message)); err != nil {
		return nil, &SchemaError{err}
	}
	return schema, nil
}

func (r *Client) findWhole(ctx context.Context, subject string, id ID) (*format.Schema, error) {
	if id.Number >= 0 {
		return r.ByID(ctx, subject, id.Number)
	}
	return r.cached(ctx, nameOf(subject, id), func() (*format.Schema, error) { return r.byOtherID(ctx, id) })
}

// nameOf returns the name under which the schema of an id is cached.
func nameOf(subject string, id ID) named {
	if id.Number < 0 {
		return named{id.String(), id.Number} // these ids are the same in all contexts
	}
	return named{subject, id.Number}
}

// fetch asks for a schema by get, and parses it. After any 404 it returns nil.
func (r *Client) fetch(ctx context.Context, get func() (sr.Schema, error), follow follower) (schema *format.Schema, err error) {
	err = r.ask(ctx, func() error {
		s, err := get()
		if hasStatus(err, http.StatusNotFound) {
			return nil
		}
		if err == nil {
			schema, err = parse(ctx, s, follow)
		}
		return err
	})
	return schema, err
}

func hasStatus(err error, statuses ...int) bool {
	refused, ok := errors.AsType[*sr.ResponseError](err)
	return ok && slices.Contains(statuses, refused.StatusCode)
}

// byOtherID asks for a GUID or a global id.
func (r *Client) byOtherID(ctx context.Context, id ID) (*format.Schema, error) {
	if own := (apicurio{r}); !id.isGUID() {
		return r.fetch(ctx, func() (sr.Schema, error) { return own.byGlobalID(ctx, ^id.Number) }, own.follow)
	}
	return r.fetch(ctx, func() (sr.Schema, error) {
		s, err := r.client.SchemaByGUID(ctx, id.String())
		return s.Schema, err
	}, r.follow)
}
