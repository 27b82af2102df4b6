package producer

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"

	"github.com/aggrun/aggrun/pipeline/internal/format"
)

// ReadSchema reads a file that stands for a schema in a registry. What it refers to is in its folder or below.
func ReadSchema(path string) (format.Writing, error) {
	text, err := os.ReadFile(path)
	return format.Writing{Schema: bytes.TrimPrefix(text, format.ByteOrderMark), Registered: true, Import: func(name string) (string, error) {
		if !filepath.IsLocal(name) {
			return "", errors.New("want a path in the folder of the schema")
		}
		text, err := os.ReadFile(filepath.Join(filepath.Dir(path), name))
		return string(bytes.TrimPrefix(text, format.ByteOrderMark)), err
	}}, err
}
