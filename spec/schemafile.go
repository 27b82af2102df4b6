package spec

// This file reads the schema files that sources name. A spec carries their content, so nothing reads
// them later, and a reload sees when they change.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/protoschema"
	"github.com/aggrun/aggrun/internal/files/specpath"
	"github.com/aggrun/aggrun/internal/files/textfile"
)

// schemaFile holds the contents of a schema file. Each file is read only once, even if several sources name it.
type schemaFile struct {
	content []byte
	imports map[string][]byte
	proto   *protoschema.File
	failed  error // why the file could not be read, or nil
	errs    Errors
}

// schemaFile decodes which schema file a source names, if its format takes one.
func (d decoder) schemaFile(s *Source) {
	var f SchemaFile
	d.into(&f.Path, "format", "schema")
	d.into(&f.Message, "format", "message")
	refuse := func(field, message string) { d.r.add(d.at.at[d.path+field], d.path+field, "%s", message) }
	switch {
	case f.Path == "" && s.Format == FormatProtobuf:
		refuse(".format", "the protobuf format needs a schema file, as in "+
			"`format: {type: protobuf, schema: press.proto}`. If the schemas are in a registry, remove the format "+
			"setting")
	case f.Message != "" && s.Format != FormatProtobuf:
		refuse(".format.message", "applies only to the protobuf format. Remove this setting")
	case f.Path == "":
	case s.Format != FormatProtobuf && s.Format != FormatAvro:
		refuse(".format.schema", "applies only to the protobuf and avro formats. Remove this setting")
	default:
		s.Schema = &f
	}
}

// readSchemaFiles fills in the schema files of all sources.
func readSchemaFiles(s *Spec, r *report) {
	type key struct {
		name, from string
		format     Format
	}
	files := map[key]*schemaFile{}
	for _, p := range s.Pipelines {
		for _, src := range p.AllSources() {
			path := src.Path + ".format.schema"
			if src.Schema == nil || r.seen[p.path(path)] || r.seen[p.path(src.Path+".format.type")] {
				continue
			}
			name, err := specpath.Resolve(p.Pos(path).File, src.Schema.Path)
			if err != nil {
				r.add(p.Pos(path), p.path(path), "%v", err)
				continue
			}
			k := key{name, filepath.Dir(p.Pos(path).File), src.Format}
			if files[k] == nil {
				files[k] = readSchemaFile(k.name, k.from, k.format)
				r.errs = append(r.errs, files[k].errs...)
			}
			files[k].fill(p, src, k.name, r)
		}
	}
}

func (f *schemaFile) fill(p Pipeline, src Source, name string, r *report) {
	refuse := func(field, format string, args ...any) {
		e := p.Errorf(src.Path+".format."+field, format, args...)
		r.add(e.Pos, e.Path, "%s", e.Msg)
	}
	src.Schema.Content, src.Schema.Imports = f.content, f.imports
	switch {
	case f.failed != nil:
		refuse("schema", "cannot read %s: %s; the path is relative to the spec file", name, reason(f.failed))
	case f.proto == nil:
	case len(f.proto.Top()) == 0 && src.Schema.Message == "":
		refuse("schema", "%s does not declare any Protobuf message", name)
	default:
		if m, err := f.proto.Message(src.Schema.Message); err != nil {
			refuse("message", "%v", err)
		} else {
			src.Schema.Message = string(m.FullName())
		}
	}
}

// readSchemaFile reads the schema file called name. from is the folder of the spec that refers to it.
func readSchemaFile(name, from string, format Format) *schemaFile {
	f := &schemaFile{}
	switch f.content, f.failed = readSchema(name); {
	case f.failed != nil:
	case format == FormatProtobuf:
		f.compile(name, importFolders(filepath.Dir(name), from))
	default:
		f.errs = checkJSON(name, f.content)
	}
	if len(f.errs) > 0 {
		f.errs = append(f.errs, encodingErrors(name, f.content)...)
	}
	return f
}

// encodingErrors may explain why a schema file is invalid. In a valid one, stray bytes in a comment do no harm, and removing
// them would change the fingerprint.
func encodingErrors(name string, content []byte) Errors {
	bad := textfile.Check(content, 1)
	if bad == nil || protoschema.IsSet(content) {
		return nil
	}
	return Errors{{Pos: Position{name, bad.Line, bad.Column}, Msg: bad.Error()}}
}

// readSchema reads a schema file. It converts CRLF to LF in a text file, because the content is part of the
// fingerprint, which must not depend on line endings.
func readSchema(name string) ([]byte, error) {
	s, err := read(name)
	if err != nil || protoschema.IsSet(s.data) {
		return s.data, err
	}
	return bytes.ReplaceAll(s.data, []byte("\r\n"), []byte("\n")), nil
}

// importFolders returns the folders in which to look for Protobuf imports, in order. They are dir, which holds the
// schema, then its parents up to the first one that also contains the spec, and finally the spec's folder.
func importFolders(dir, spec string) (folders []string) {
	for range strings.Count(absolute(dir), string(filepath.Separator)) + 1 {
		folders = append(folders, dir)
		if below, err := filepath.Rel(absolute(dir), absolute(spec)); err == nil && filepath.IsLocal(below) {
			break
		}
		dir = filepath.Join(dir, "..")
	}
	return slices.Compact(append(folders, spec))
}

func absolute(path string) string {
	abs, _ := filepath.Abs(path) // the spec was read that way
	return abs
}

// compile reads the imports of a Protobuf schema, and checks it.
func (f *schemaFile) compile(name string, folders []string) {
	names := map[string]string{protoschema.Main: name}
	var err error
	f.proto, err = protoschema.CompileFile(f.content, func(imported string) (string, error) {
		path, text, err := readImport(imported, folders)
		if names[imported] = path; err == nil && f.imports == nil {
			f.imports = map[string][]byte{}
		}
		if err == nil {
			f.imports[imported] = text
		}
		return string(text), err
	})
	errs, _ := errors.AsType[protoschema.Errors](err)
	for _, e := range errs {
		f.errs = append(f.errs, Error{Pos: Position{cmp.Or(names[e.File], name), e.Line, e.Column}, Msg: e.Msg})
		f.errs = append(f.errs, encodingErrors(names[e.File], f.imports[e.File])...)
	}
}

func readImport(name string, folders []string) (path string, text []byte, err error) {
	if !filepath.IsLocal(name) {
		return "", nil, errors.New(`the path must be relative and must not contain "..", as in protoc`)
	}
	for _, dir := range folders {
		path = filepath.Join(dir, filepath.FromSlash(name))
		if text, err = readSchema(path); err == nil {
			return path, text, nil
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", nil, fmt.Errorf("%s: %s", path, reason(err))
		}
	}
	return "", nil, fmt.Errorf("no such file in the folder %s", alternatives(folders))
}

// checkJSON reports a JSON syntax error in an Avro schema. The Avro decoder checks the meaning of the schema later.
func checkJSON(name string, text []byte) Errors {
	wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	if !ok {
		return nil
	}
	before := text[:max(wrong.Offset-1, 0)]
	at := Position{name, 1 + bytes.Count(before, []byte("\n")), len(before) - bytes.LastIndexByte(before, '\n')}
	return Errors{{Pos: at, Msg: "the Avro schema is not valid JSON: " + wrong.Error()}}
}
