// Package producer encodes plain data as the records that the real producer of a topic would write. With it,
// `aggrun test` and `aggrun eval` can take their input as JSON and still run the decoder of the source's format.
//
// Producer.Topic returns a Topic that encodes by a schema file, and Producer.Infer returns one with an Avro schema that
// is inferred from the values. Topic.Value then converts JSON to the bytes of a record.
package producer

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/schemafiles"
	"github.com/aggrun/aggrun/spec"
)

// Topic writes the records of one topic.
type Topic struct {
	Schemas []*format.Schema // one for each type of record; none if the format has no schemas
	File    string           // that has them; "" if they are inferred

	writers []format.Writer
	headers [][]byte // for each writer: the id of its schema, or nothing
}

// Value appends the value that has the data, as the first type of record that it fits.
func (t *Topic) Value(dst, data []byte) ([]byte, error) {
	if len(t.Schemas) > 0 { // Parsing the JSON would replace bad bytes without an error. Other formats pass them on.
		if bad := textfile.Check(data, 1); bad != nil {
			return nil, bad
		}
	}
	var reasons []string
	for i := range t.writers {
		out, err := t.writers[i].Append(append(dst, t.headers[i]...), data)
		if err == nil {
			return out, nil
		}
		reasons = append(reasons, err.Error())
	}
	return nil, errors.New(strings.Join(slices.Compact(reasons), "; "))
}

// Key returns the key that has the data, which is JSON. A string is written without its quotes.
func Key(source spec.Source, data []byte) ([]byte, error) {
	var text *string
	if json.Unmarshal(data, &text) == nil {
		if text == nil {
			return nil, nil
		}
		return []byte(*text), nil
	}
	bits := map[spec.KeyType]int{spec.KeyInt32: 32, spec.KeyInt64: 64}[source.Key]
	if bits == 0 {
		return data, nil
	}
	n, err := strconv.ParseInt(string(data), 10, bits)
	if err != nil {
		return nil, fmt.Errorf("found %s, expected a %d-bit integer, as set by %s.key", data, bits, source.Path)
	}
	return binary.BigEndian.AppendUint64(nil, uint64(n))[8-bits/8:], nil
}

// Producer finds and registers the schemas of topics. It reads each of them once.
type Producer struct {
	registry *localrun.Registry
	schemas  *schemafiles.Folder            // of --schemas
	folders  map[string]*schemafiles.Folder // the others, by path
	files    map[*schemafiles.File]*Topic
	named    map[*spec.SchemaFile]*Topic // by the file that a source names
	inferred map[string]*Topic           // by the text of the schema
}

// New returns a producer that looks for schemas in dir first, if that is not "".
func New(registry *localrun.Registry, dir string) (*Producer, error) {
	schemas, err := schemafiles.OpenFlag(dir)
	if err != nil {
		return nil, err
	}
	return &Producer{
		registry: registry, schemas: schemas, folders: map[string]*schemafiles.Folder{},
		files: map[*schemafiles.File]*Topic{}, named: map[*spec.SchemaFile]*Topic{}, inferred: map[string]*Topic{},
	}, nil
}

// Topic returns the writer of a topic. If its schema would be in a registry, it looks for a file in the
// producer's folder and then in others. It returns nil if there is none.
func (p *Producer) Topic(name string, source spec.Source, folders ...string) (*Topic, error) {
	switch {
	case source.Schema != nil:
		return p.ofSource(formats.Of(source.Format), source.Schema)
	case !source.NeedsRegistry():
		return p.topic(formats.Of(source.Format), format.Writing{}, "")
	}
	file, err := p.find(name, folders)
	if file == nil || err != nil {
		return nil, err
	}
	if p.files[file] == nil {
		p.files[file], err = p.topicOf(file.Format, file.Writers, true, file.Path)
	}
	return p.files[file], err
}

func (p *Producer) ofSource(f format.Format, file *spec.SchemaFile) (_ *Topic, err error) {
	if p.named[file] == nil {
		p.named[file], err = p.topic(f, format.Writing{Schema: file.Content, Message: file.Message, Import: format.Imports(file)}, file.Path)
	}
	return p.named[file], err
}

// find returns the schema file of a topic in the folder of --schemas, or else in the first of the others.
func (p *Producer) find(topic string, others []string) (*schemafiles.File, error) {
	file, err := p.schemas.Schema(topic)
	for _, dir := range others {
		if file != nil {
			break
		}
		if p.folders[dir] == nil {
			if p.folders[dir], err = schemafiles.Open(dir); err != nil {
				return nil, err
			}
		}
		file, err = p.folders[dir].Schema(topic)
	}
	return file, err
}

// topic makes the writers of a format, and registers their schemas if w says so.
func (p *Producer) topic(f format.Format, w format.Writing, file string) (*Topic, error) {
	writers, err := f.Writers(w)
	if err != nil {
		return nil, err
	}
	return p.topicOf(f, writers, w.Registered, file)
}

func (p *Producer) topicOf(f format.Format, writers []format.Writer, registered bool, file string) (*Topic, error) {
	t := &Topic{File: file, writers: writers, headers: make([][]byte, len(writers))}
	for i, writer := range writers {
		if writer.Schema != nil {
			t.Schemas = append(t.Schemas, writer.Schema)
		}
		if registered {
			id, err := p.registry.Register(f.SchemaType, writer.Schema.Text(), writer.References)
			if err != nil {
				return nil, err
			}
			t.headers[i] = format.AppendHeader(nil, id)
		}
	}
	return t, nil
}

// Infer returns a writer whose Avro schema fits all the values.
func (p *Producer) Infer(values [][]byte) (t *Topic, err error) {
	text, err := inferSchema(values)
	if err != nil {
		return nil, err
	}
	if t = p.inferred[string(text)]; t == nil {
		t, err = p.topic(formats.Of(spec.FormatAvro), format.Writing{Schema: text, Registered: true}, "")
		p.inferred[string(text)] = t
	}
	return t, err
}
