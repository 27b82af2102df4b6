// Package schemafiles reads a folder of schema files that stands in for a schema registry, such as the folder of
// --schemas. The commands plan, test and eval all use it, so they see the same fields in a topic. Open lists a folder,
// and Folder.Schema or Folder.Describe returns the File of a topic.
//
// The folder has one file per topic, named after the topic with the extension of its format, such as TOPIC.avsc or
// TOPIC.proto. The package of that format decides which record types the file defines. A topic of plain JSON has no
// schema, so it has a file TOPIC.jsonl with one example record per line instead. The command `aggrun schema topics`
// writes such a folder from a cluster.
package schemafiles

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format/formats"
)

// ExamplesExtension ends the name of a file with examples of plain JSON.
const ExamplesExtension = ".jsonl"

// Folder is a folder of schemas. It reads each file once, when it is needed. It is not safe for
// concurrent use.
type Folder struct {
	files    map[string][]*File // by topic
	imported map[string]bool    // paths; nil until isImported needs it
}

// OpenFlag is Open for the value of --schemas. Without a value the folder is empty.
func OpenFlag(dir string) (*Folder, error) {
	if dir == "" {
		return &Folder{}, nil
	}
	f, err := Open(dir)
	if err != nil {
		return nil, fmt.Errorf("--schemas: %w. To create the folder, run the \"schema topics\" command with "+
			"your specs and --into %s", err, dir)
	}
	return f, nil
}

// Open lists a folder.
func Open(dir string) (*Folder, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	f := &Folder{files: map[string][]*File{}}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "._") { // macOS keeps the attributes of another file there
			continue
		}
		path := filepath.Join(dir, e.Name())
		if topic, ok := strings.CutSuffix(e.Name(), ExamplesExtension); ok {
			f.files[topic] = append(f.files[topic], &File{Path: path})
		}
		for _, of := range formats.All {
			if topic, ok := strings.CutSuffix(e.Name(), of.Extension); ok && of.Extension != "" {
				f.files[topic] = append(f.files[topic], &File{Path: path, Format: of})
			}
		}
	}
	return f, nil
}

// Topics returns the sorted names of the topics that have a file. A file that another imports is none.
func (f *Folder) Topics() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.files)), func(topic string) bool {
		return !slices.ContainsFunc(f.files[topic], func(file *File) bool { return !f.isImported(file) })
	})
}

// Describe returns the schema of a topic or its examples. It returns nil if there is neither. With an
// error, it returns the file that is at fault.
func (f *Folder) Describe(topic string) (*File, error) {
	return f.one(topic, slices.Clone(f.files[topic]))
}

// Schema is like Describe, but ignores examples: beside a test, a file of that name has its records.
func (f *Folder) Schema(topic string) (*File, error) {
	return f.one(topic, slices.DeleteFunc(slices.Clone(f.files[topic]), (*File).hasExamples))
}

func (f *Folder) one(topic string, files []*File) (*File, error) {
	if len(files) > 1 {
		files = slices.DeleteFunc(files, f.isImported)
	}
	switch len(files) {
	case 0:
		return nil, nil
	case 1:
		return files[0], files[0].read()
	}
	return files[1], fmt.Errorf("both %s and %s define the schema of topic %s. Remove the one that is out of date", files[0].Path, files[1].Path, topic)
}

func (f *Folder) isImported(file *File) bool {
	if f.imported == nil {
		f.imported = map[string]bool{}
		for _, other := range slices.Concat(slices.Collect(maps.Values(f.files))...) {
			if other.hasExamples() || other.read() != nil {
				continue // an error counts when its topic is asked for
			}
			for _, w := range other.Writers {
				for _, r := range w.References {
					f.imported[filepath.Join(filepath.Dir(other.Path), r.Name)] = true
				}
			}
		}
	}
	return f.imported[file.Path]
}
