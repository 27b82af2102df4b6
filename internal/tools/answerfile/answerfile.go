// Package answerfile reads the answers of other programs, such as NumPy, with which tests compare ours.
package answerfile

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"testing"
)

// Read decodes a file of JSON that is compressed with gzip.
func Read[T any](t *testing.T, path string) (answers T) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.NewDecoder(text).Decode(&answers); err != nil {
		t.Fatal(err)
	}
	return answers
}
