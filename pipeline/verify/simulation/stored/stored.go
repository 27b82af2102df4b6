// Package stored writes a schedule to a file and reads it back, so that a case which has found a fault no longer depends
// on the generator that drew it.
//
// A file is JSON, compressed with gzip. Unlike encoding/json, this package includes unexported fields, and it keeps the
// difference between nil and empty. It leaves out fields with the zero value, so a type can gain a field without any
// change to the files, as long as zero means "off". After renaming a field, rename it in the files too. Use sed, because
// jq rounds large numbers:
//
//	for f in testdata/schedules/*/*.gz; do zcat $f | sed 's/"old":/"new":/' | gzip -n >$f.new; mv $f.new $f; done
//
// A field with the tag `stored:"-"` is left out. Two pointers to the same value are read back as two values.
package stored

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
)

// Restorer is a struct that has to rebuild some fields after it was read.
type Restorer interface{ Restore() }

// Write stores a value in a file.
func Write[T any](path string, value *T) error {
	tree, err := toTree(reflect.ValueOf(value).Elem())
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	var file bytes.Buffer
	zipper := gzip.NewWriter(&file)
	encoder := json.NewEncoder(zipper)
	encoder.SetIndent("", " ")
	encoder.SetEscapeHTML(false)
	if err := errors.Join(encoder.Encode(tree), zipper.Close()); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	return os.WriteFile(path, file.Bytes(), 0o666)
}

// Read returns the value that a file holds.
func Read[T any](path string) (*T, error) {
	file, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, err := gzip.NewReader(bytes.NewReader(file))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	decoder := json.NewDecoder(text)
	decoder.UseNumber() // A float64 cannot hold a time in nanoseconds.
	var tree any
	if err := decoder.Decode(&tree); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	value := new(T)
	if err := fromTree(tree, reflect.ValueOf(value).Elem()); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return value, nil
}
