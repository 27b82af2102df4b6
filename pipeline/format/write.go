package format

import (
	"errors"

	"github.com/aggrun/aggrun/spec"
)

// This file says how a format writes records from plain data, for aggrun test and aggrun eval.

// Writer writes records of one type.
type Writer struct {
	Schema     *Schema     // nil if the format has none
	References []Reference // that a registry needs beside the text of the schema
	// Append appends the record that has the data, without a schema id. The data is JSON, or a line of a file.
	Append func(dst, data []byte) ([]byte, error)
}

// Writing says what writers are made of. It is empty for a format without schemas.
type Writing struct {
	Schema     []byte                            // the content of a file
	Import     func(name string) (string, error) // returns the text of a file that the schema refers to
	Message    string                            // as in spec.SchemaFile
	Registered bool                              // the records follow a schema id
}

// Verbatim makes the writer of a format whose records are the JSON itself.
func Verbatim(Writing) ([]Writer, error) { return []Writer{{Append: AppendVerbatim}}, nil }

// AppendVerbatim appends the data as it is.
func AppendVerbatim(dst, data []byte) ([]byte, error) { return append(dst, data...), nil }

// Imports returns a function that finds the files which were read with the schema file of a source.
func Imports(f *spec.SchemaFile) func(name string) (string, error) {
	return func(name string) (string, error) {
		if text, ok := f.Imports[name]; ok {
			return string(text), nil
		}
		return "", errors.New("there is no such file")
	}
}
