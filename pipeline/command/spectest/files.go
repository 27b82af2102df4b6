package spectest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/aggrun/aggrun/internal/files/jsonlines"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file reads the files of records and of results, and writes the latter.

// partsOf returns the parts of a value that has none yet. They have its position.
func partsOf(d spec.Data) (parts []spec.Data) {
	for name, value := range jsonlines.Parts(d.JSON) {
		parts = append(parts, spec.Data{Name: name, Pos: d.Pos, JSON: value})
	}
	return parts
}

// load reads the files that a test names.
func (s *suite) load(t *test) error {
	var p parser
	if t.recordsFile != "" {
		p.file(t.recordsAt, t.recordsFile, "", func(line place) { t.records = append(t.records, p.record(line)) })
		if len(t.records)+len(p.errs) == 0 {
			p.errs = append(p.errs, t.recordsAt.errorf("%s has no records", t.recordsFile))
		}
	}
	if t.resultsFile != "" && !s.Update {
		p.file(t.resultsAt, t.resultsFile, "; run the tests with --update to create it",
			func(line place) { t.expected = append(t.expected, p.expectation(line)) })
	}
	return p.errs.Err()
}

// file gives the values of a file to each. named is where the spec names it.
func (p *parser) file(named place, path, ifMissing string, each func(place)) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("the file %s does not exist%s", path, ifMissing)
	}
	if err != nil {
		p.errs = append(p.errs, named.errorf("%v", err))
		return
	}
	defer f.Close()
	decoded, err := textfile.Open(f, "")
	if err != nil {
		p.errs = append(p.errs, named.errorf("cannot read %s: %v", path, err))
		return
	}
	for lines := jsonlines.NewReader(decoded.Reader); ; {
		text, line, err := lines.Next()
		at := place{Data: spec.Data{Pos: spec.Position{File: path, Line: line, Column: 1}}}
		if err != nil {
			if !errors.Is(err, io.EOF) {
				p.errs = append(p.errs, at.errorf("%v", err))
			}
			return
		}
		if bad := textfile.Check(text, line); bad != nil {
			at.Pos.Line = bad.Line
			p.errs = append(p.errs, at.errorf("%v", bad))
			return
		}
		var compact bytes.Buffer
		if err := json.Compact(&compact, text); err != nil {
			p.errs = append(p.errs, at.errorf("not valid JSON: %v", err))
			continue
		}
		at.JSON = compact.Bytes()
		at.Parts = partsOf(at.Data)
		each(at)
	}
}

// input is a file that the specs or their tests read, so that --update must not write it.
type input struct {
	file fs.FileInfo
	has  string
}

func inputsOf(plans []*planner.Plan, tests []*test) (all []input) {
	add := func(path, has string) {
		if file, err := os.Stat(path); err == nil {
			all = append(all, input{file, has})
		}
	}
	for _, t := range tests {
		add(t.Pos.File, "test "+t.name)
		add(t.recordsFile, "the records of test "+t.name)
	}
	for _, p := range plans {
		add(p.Spec.Pos("").File, "pipeline "+p.Spec.Name)
		for _, source := range p.Spec.AllSources() {
			for _, l := range source.Lookups {
				add(l.Table.File(), "a lookup table of pipeline "+p.Spec.Name)
			}
			if source.Schema != nil {
				add(source.Schema.Path, "a schema of pipeline "+p.Spec.Name)
			}
		}
	}
	return all
}

// inputAt says what an input at path has; "": there is none. It compares files, since one can have
// many paths.
func (s *suite) inputAt(path string) string {
	file, err := os.Stat(path)
	if err != nil {
		return ""
	}
	for _, in := range s.inputs {
		if os.SameFile(in.file, file) {
			return in.has
		}
	}
	return ""
}

// update is a file of results as a test of this run has written it.
type update struct {
	by   string
	text []byte
}

// update writes the file of results, and reports whether that has changed it.
func (s *suite) update(t *test, all []result) (changed bool, err error) {
	var text []byte
	for i := range all {
		text = append(all[i].appendLine(text), '\n')
	}
	path := t.resultsFile
	absolute, err := filepath.Abs(path) // only a key, since it leads elsewhere if the working directory is a link
	if err != nil {
		return false, err
	}
	if has := s.inputAt(path); has != "" {
		return false, t.resultsAt.errorf("%s contains %s, so --update will not overwrite it; "+
			"use a separate file for the results", t.resultsFile, has)
	}
	if other, ok := s.updated[absolute]; ok && !bytes.Equal(other.text, text) {
		return false, t.resultsAt.errorf("test %s writes different results to %s; use a separate file for each test",
			other.by, t.resultsFile)
	}
	s.updated[absolute] = update{t.name, text}
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(bytes.ReplaceAll(old, []byte("\r\n"), []byte("\n")), text) {
		return false, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return false, err
	}
	return true, os.WriteFile(path, text, 0o644)
}

// appendLine appends a result as a file has it.
func (r *result) appendLine(dst []byte) []byte {
	dst = fmt.Appendf(dst, `{"topic":%s,"key":%s,"timestamp":%d`, asJSON(r.Topic), asJSON(r.Key), r.Timestamp.UnixMilli())
	dst = r.appendWarnings(dst)
	dst = append(dst, `,"value":{`...)
	dst = r.appendFields(dst)
	return append(dst, "}}"...)
}

// appendInline appends a result as a test would list it.
func (r *result) appendInline(dst []byte) []byte {
	dst = append(dst, '{')
	dst = r.appendFields(dst)
	dst = r.appendWarnings(dst)
	return append(dst, '}')
}

// appendFields appends the fields of a result as the members of a JSON object, without its braces.
func (r *result) appendFields(dst []byte) []byte {
	for i, name := range r.Names {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = fmt.Appendf(dst, "%s:%s", asJSON(name), asJSON(r.Values[i]))
	}
	return dst
}

// asJSON writes an infinity as a string, as aggrun tail does.
func asJSON(v any) []byte {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	if e.SetEscapeHTML(false); e.Encode(v) != nil {
		return fmt.Appendf(nil, `"%v"`, v)
	}
	return bytes.TrimSpace(text.Bytes())
}
