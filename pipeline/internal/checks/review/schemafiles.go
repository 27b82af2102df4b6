package review

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/aggrun/aggrun/pipeline/internal/format/formats"
	"github.com/aggrun/aggrun/pipeline/internal/offline/producer"
)

// This file reads a folder with a file for each topic. TOPIC.avsc is its Avro schema, or a list of
// them if it has several types of records. TOPIC.jsonl has examples of its plain JSON, one in each line.
// Other formats have the files that aggrun test reads, such as TOPIC.proto.

const (
	avroFile = ".avsc"
	jsonFile = ".jsonl"
)

type schemaFiles map[string]preflight.Described

func readSchemaFiles(dir string) (schemaFiles, error) {
	files := schemaFiles{}
	if dir == "" {
		return files, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("--schemas: %w; to make the folder, run: aggrun schema --topics -f PATH --into %s", err, dir)
	}
	var errs []error
	for _, e := range entries {
		kind := filepath.Ext(e.Name())
		if kind != avroFile && kind != jsonFile || strings.HasPrefix(e.Name(), "._") {
			continue
		}
		d, err := readSchemaFile(filepath.Join(dir, e.Name()), kind)
		if d.Name = strings.TrimSuffix(e.Name(), kind); err == nil && files[d.Name].Name != "" {
			err = fmt.Errorf("there is also %s%s: remove the one that is out of date", d.Name, avroFile)
		}
		if files[d.Name] = d; err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", filepath.Join(dir, e.Name()), err))
		}
	}
	files.addOthers(dir, entries)
	return files, errors.Join(errs...)
}

// addOthers adds the schemas that are not Avro. Such a file may be there for another purpose, as an import
// is, so an error counts only if a spec reads its topic.
func (files schemaFiles) addOthers(dir string, entries []os.DirEntry) {
	found, imported := map[string]preflight.Described{}, map[string]bool{}
	for _, f := range formats.All {
		for _, e := range entries {
			topic, ok := strings.CutSuffix(e.Name(), f.Extension)
			if !ok || f.Extension == "" || f.Extension == avroFile || strings.HasPrefix(topic, "._") {
				continue
			}
			d, path := preflight.Described{Name: topic}, filepath.Join(dir, e.Name())
			writers, err := writersIn(f, path)
			for _, w := range writers {
				d.Schemas = append(d.Schemas, w.Schema)
				for _, r := range w.References {
					imported[filepath.Clean(r.Name)] = true
				}
			}
			if err != nil {
				d.Err = fmt.Errorf("%s: %w", path, err)
			}
			found[e.Name()] = d
		}
	}
	for _, name := range sortedKeys(found) {
		if d := found[name]; !imported[name] {
			if files[d.Name].Name != "" {
				d.Err = fmt.Errorf("it has another file beside %s: remove the one that is out of date", filepath.Join(dir, name))
			}
			files[d.Name] = d
		}
	}
}

func writersIn(f format.Format, path string) ([]format.Writer, error) {
	w, err := producer.ReadSchema(path)
	if err != nil {
		return nil, err
	}
	return f.Writers(w)
}

func readSchemaFile(path, kind string) (d preflight.Described, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return d, err
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	if kind == jsonFile {
		d.Values, err = examplesIn(text)
	} else {
		d.Schemas, err = schemasIn(text)
	}
	return d, err
}

func examplesIn(text []byte) (values [][]byte, err error) {
	for i, line := range bytes.Split(text, []byte("\n")) {
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		if !json.Valid(codec.StrictJSON(line)) {
			return nil, fmt.Errorf("line %d is not JSON: want one record in each line", i+1)
		}
		values = append(values, line)
	}
	return values, nil
}

// schemasIn returns the types of records in a file. In a list, a schema that a later one refers to is none.
func schemasIn(text []byte) ([]*codec.Schema, error) {
	var items []json.RawMessage
	if json.Unmarshal(text, &items) != nil || slices.ContainsFunc(items, func(t json.RawMessage) bool { return t[0] != '{' }) {
		schema, err := codec.ParseSchema(string(text))
		return []*codec.Schema{schema}, err
	}
	var schemas []*codec.Schema
	var earlier []string
	for _, item := range items {
		schema, err := codec.ParseSchema(string(item))
		if err != nil {
			schemas = slices.DeleteFunc(schemas, func(s *codec.Schema) bool { return len(s.Names()) == 0 || refersTo(item, s) })
			if schema, err = codec.ParseSchema(string(item), earlier...); err != nil {
				return nil, err
			}
		}
		schemas, earlier = append(schemas, schema), append(earlier, string(item))
	}
	return schemas, nil
}

// refersTo reports whether the text of a schema names another one as a type.
func refersTo(text []byte, other *codec.Schema) bool {
	return slices.ContainsFunc(other.Names(), func(name string) bool {
		return bytes.Contains(text, []byte(`"`+name+`"`)) || bytes.Contains(text, []byte(`"`+name[strings.LastIndexByte(name, '.')+1:]+`"`))
	})
}
