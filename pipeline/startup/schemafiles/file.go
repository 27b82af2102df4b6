package schemafiles

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/pipeline/format"
)

// File stands for the schema of a topic in a registry, or has examples of its records.
type File struct {
	Path     string
	Format   format.Format   // of a schema
	Writers  []format.Writer // one for each type of record that the schema has
	Examples [][]byte

	isRead bool
	err    error
}

// Schemas returns the types of the topic's records.
func (f *File) Schemas() (all []*format.Schema) {
	for _, w := range f.Writers {
		all = append(all, w.Schema)
	}
	return all
}

func (f *File) hasExamples() bool { return f.Format.Extension == "" }

// read reads the file, once.
func (f *File) read() error {
	if f.isRead {
		return f.err
	}
	text, err := readText(f.Path)
	switch {
	case err != nil:
	case f.hasExamples():
		f.Examples, err = examplesIn(text)
	default:
		f.Writers, err = f.Format.Writers(format.Writing{Schema: text, Registered: true, Import: f.readImport})
	}
	if bad := textfile.Check(text, 1); err != nil && bad != nil {
		err = fmt.Errorf("%w; line %d: %w", err, bad.Line, bad)
	}
	if f.isRead = true; err != nil {
		f.err = fmt.Errorf("%s: %w", f.Path, err)
	}
	return f.err
}

// readImport reads a file that the schema refers to. It is in the same folder, or below.
func (f *File) readImport(name string) (string, error) {
	if !filepath.IsLocal(name) {
		return "", errors.New("the imported file must be inside the folder of the schema")
	}
	text, err := readText(filepath.Join(filepath.Dir(f.Path), name))
	return string(text), err
}

func readText(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	return textfile.Decode(text), err
}

func examplesIn(text []byte) (values [][]byte, err error) {
	for i, line := range bytes.Split(text, []byte("\n")) {
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		if !json.Valid(nonfinite.Strict(line)) {
			return nil, fmt.Errorf("line %d is not valid JSON; expected one record per line", i+1)
		}
		values = append(values, line)
	}
	return values, nil
}
