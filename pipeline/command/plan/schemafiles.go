package plan

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/startup/schemafiles"
	"github.com/aggrun/aggrun/spec"
)

// This file turns the folder of --schemas into topics that the checks of startup can look at.

var avroFile = formats.Of(spec.FormatAvro).Extension

const jsonFile = schemafiles.ExamplesExtension

type schemaFiles map[string]preflight.Described

// sameShape reports whether two files describe a topic in the same way. A missing file is the zero value.
func sameShape(a, b preflight.Described) bool {
	sameText := func(x, y *format.Schema) bool { return x.Text() == y.Text() }
	return slices.EqualFunc(a.Schemas, b.Schemas, sameText) && slices.EqualFunc(a.Values, b.Values, bytes.Equal)
}

// readSchemaFiles fails for any wrong file of Avro or of examples. A file of another format may be there
// for another purpose, as an import is, so its error counts only if a spec reads its topic.
func readSchemaFiles(dir string) (schemaFiles, error) {
	folder, err := schemafiles.OpenFlag(dir)
	if err != nil {
		return nil, err
	}
	files := schemaFiles{}
	var errs []error
	for _, topic := range folder.Topics() {
		file, err := folder.Describe(topic)
		files[topic] = preflight.Described{Name: topic, Schemas: file.Schemas(), Values: file.Examples, Err: err}
		if kind := filepath.Ext(file.Path); kind == avroFile || kind == jsonFile {
			errs = append(errs, err)
		}
	}
	return files, errors.Join(errs...)
}
