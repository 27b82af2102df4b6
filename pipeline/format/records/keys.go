package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file removes the framing of keys, and finds their schemas. Nothing says how the keys of a topic
// are written, and bytes can look like a framing by chance. So a key counts as framed only if the rest
// of it can be decoded; any other key stays as it is.

// Keys decodes the keys of one topic. It belongs to one goroutine.
type Keys struct {
	framing  *Framing
	patience time.Duration       // how long the registry may take to know a schema
	binary   func(advice string) // is told of keys that cannot be decoded, and are no strings

	schemas map[registry.ID]keySchema
	decoded map[rawKey]*decodedKey
	kept    int // bytes in decoded, about
}

// rawKey is a key as it is written. Its id may be in a header.
type rawKey struct {
	id    registry.ID
	bytes string
}

// keySchema is what a registry has answered about an id.
type keySchema struct {
	avro    *format.Schema // nil: there is no registry, or wrong says why
	wrong   string
	unknown time.Time // when the registry did not know the id
}

// keyFrame is a key that is split as its framing says.
type keyFrame struct {
	framed bool
	id     registry.ID
	body   []byte
	keySchema
}

// maxKeptKeys limits the memory for decoded keys, in bytes.
const maxKeptKeys = 2 << 20

// NewKeys makes the decoder of a topic's keys. Without a registry, it decodes Avro only if that is a
// string.
func NewKeys(r *registry.Client, topic string) *Keys {
	return &Keys{
		framing: newFraming(r, topic, "key"), binary: func(string) {},
		schemas: map[registry.ID]keySchema{}, decoded: map[rawKey]*decodedKey{},
	}
}

// Text returns a record's key as $key has it, or nil if there is none. The error is the registry's.
func (k *Keys) Text(ctx context.Context, r *kgo.Record) ([]byte, error) {
	if isOrdinary(r.Key) && (len(r.Headers) == 0 || !k.framing.InHeaders(r.Headers)) || k.lacks(r) {
		return r.Key, nil
	}
	key, err := k.decode(ctx, r)
	if err != nil {
		return nil, err
	}
	return key.text, nil
}

// lacks reports whether a record has no key. An empty one is a Protobuf message of zeros, if a header names that.
func (k *Keys) lacks(r *kgo.Record) bool {
	if len(r.Key) > 0 || r.Key == nil {
		return r.Key == nil
	}
	id, _, _ := k.framing.headers.find(r.Headers, r.Key)
	return id.Message() == ""
}

// isOrdinary reports whether a key is a string that needs no decoding, as most are.
func isOrdinary(key []byte) bool {
	return len(key) > 0 && key[0] >= ' ' && key[0] != '"' && key[0] != '{' && key[0] != 0xef && key[len(key)-1] != 0 && utf8.Valid(key)
}

// decode decodes the key of a record that has one. The error is the registry's.
func (k *Keys) decode(ctx context.Context, r *kgo.Record) (*decodedKey, error) {
	inHeader, _, _ := k.framing.headers.find(r.Headers, r.Key)
	if key := k.decoded[rawKey{inHeader, string(r.Key)}]; key != nil {
		return key, nil
	}
	f, err := k.frame(ctx, r)
	if err != nil {
		return nil, err
	}
	key := decodeKey(r.Key, f)
	if key.binary {
		key.advice = k.advice(r.Key, f)
		k.binary(key.advice)
	}
	if f.unknown.IsZero() {
		k.keep(rawKey{inHeader, string(r.Key)}, key)
	}
	return key, nil
}

func (k *Keys) keep(raw rawKey, key *decodedKey) {
	const beside = 200 // bytes, about, that an entry takes in addition
	if k.kept > maxKeptKeys {
		clear(k.decoded)
		k.kept = 0
	}
	k.decoded[raw] = key
	k.kept += beside + len(raw.bytes) + len(key.text) + len(key.fields)
}

// frame splits a key, and asks for its schema. The error is the registry's.
func (k *Keys) frame(ctx context.Context, r *kgo.Record) (f keyFrame, err error) {
	if !mayBeFramed(r.Key) && !k.framing.InHeaders(r.Headers) {
		return f, nil
	}
	if f.id, f.body, err = k.framing.Split(ctx, r.Key, r.Headers); errors.As(err, new(FrameError)) {
		return keyFrame{}, nil
	}
	switch f.framed = true; {
	case err != nil:
	case k.framing.registry == nil && f.id == registry.ID{} && len(f.body) > 4: // an id of 8 bytes
		f.body = f.body[4:]
	case k.framing.registry != nil && !isObject(f.body):
		f.keySchema, err = k.schema(ctx, f.id, len(r.Key) != 8)
	}
	if f.avro != nil && f.avro.HasMessages() {
		var wrong error
		if f.avro, f.body, wrong = f.avro.Message(f.body); wrong != nil {
			f.wrong = fmt.Sprintf("schema id %v: %v", f.id, wrong)
		}
	}
	return f, err
}

// isObject reports whether a body looks like a JSON object, which needs no schema.
func isObject(body []byte) bool {
	return bytes.HasPrefix(body, []byte(`{"`)) && bytes.HasSuffix(body, []byte("}"))
}

// mayBeFramed reports whether a key may begin with a schema id. A small integer of 8 bytes would have
// the id 0, and a UUID of 16 bytes one in the millions.
func mayBeFramed(key []byte) bool {
	switch {
	case len(key) < 5 || key[0] != 0:
		return false
	case len(key) == 8:
		return key[1] == 0 && key[2]|key[3]|key[4] != 0
	}
	return len(key) != 16 || key[1] == 0
}

// schema asks the registry for an id. If patient, it waits for one that is not known yet.
func (k *Keys) schema(ctx context.Context, id registry.ID, patient bool) (keySchema, error) {
	s, asked := k.schemas[id]
	if asked && (s.unknown.IsZero() || time.Since(s.unknown) <= forget) {
		return s, nil
	}
	var patience time.Duration
	if patient && !asked {
		patience = k.patience
	}
	switch avro, err := k.framing.registry.AwaitID(ctx, k.framing.subject, id, patience); {
	case isSchemaError(err):
		s = keySchema{wrong: fmt.Sprintf("schema id %v: %v", id, err)}
	case err != nil:
		return s, err
	case avro == nil:
		s = keySchema{wrong: fmt.Sprintf("the source registry does not know schema id %v", id), unknown: time.Now()}
	default:
		s = keySchema{avro: avro}
	}
	if len(k.schemas) > maxDecoders {
		clear(k.schemas) // garbage in schema ids must not fill the memory
	}
	k.schemas[id] = s
	return s, nil
}

// advice says what a binary key may be, and what to do then.
func (k *Keys) advice(key []byte, f keyFrame) string {
	advice := fmt.Sprintf("0x%.20x is not a string", key)
	switch {
	case !f.framed:
	case k.framing.registry == nil:
		advice += ". If it is Avro, name its registry in registries.source or with --source-registry"
	case f.wrong != "":
		advice += ". It seems to have a schema, which cannot be used: " + f.wrong
	default:
		advice += fmt.Sprintf(", and it does not match schema id %v", f.id)
	}
	if len(key) == 4 || len(key) == 8 {
		advice += fmt.Sprintf(". If it is the integer %d, write `key: int%d` in the source", integerOf(key), 8*len(key))
	}
	return advice
}
