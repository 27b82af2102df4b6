// Package protoschema compiles Protobuf schemas to descriptors without protoc. It is used both for the schema files
// that a spec names and for the schemas in a registry.
//
// Compile takes the text of a schema and a function that finds its imports, and returns a File. File.Message then finds
// a message by its name, and File.At finds one by the message indexes of Confluent's wire format.
//
// The text is either a .proto file or a FileDescriptorProto in base64, since Confluent's clients register both forms.
// Common imports are built in (builtin.go). Custom options are dropped without being read, because they never affect
// how a message is encoded, and registries contain many that protoc would reject.
package protoschema

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// MaxSize limits the texts of a schema and its imports together, in bytes.
const MaxSize = 4 << 20

// Main is the name of the compiled file itself, in errors. No import has it.
const Main = "the schema"

// File is a compiled schema. It is immutable.
type File struct {
	protoreflect.FileDescriptor
	Text    string
	Imports map[string]string // the texts that it needs, also through others, except those built in

	own          []protoreflect.FileDescriptor // the file itself, what it stands for, or the roots of a descriptor set
	hidesEntries map[string]bool               // by file: its text has no declarations for the entries of maps
}

// Error is one error in a schema. Line is 0 in a descriptor.
type Error struct {
	File         string // Main, or the name of an import
	Line, Column int
	Msg          string
}

// Errors are all errors that were found.
type Errors []Error

// Error describes the first of them.
func (es Errors) Error() string {
	if e := es[0]; e.Line > 0 {
		return fmt.Sprintf("line %d of %s: %s", e.Line, e.File, e.Msg)
	}
	return es[0].File + ": " + es[0].Msg
}

// maxErrors limits the errors that are reported: a file of another kind has one in each line.
const maxErrors = 10

// Among returns a function for Compile that finds imports among the references of a registry.
func Among(references map[string]string) func(string) (string, error) {
	return func(name string) (string, error) {
		if text, ok := references[name]; ok {
			return text, nil
		}
		return "", errors.New("the schema has no reference of that name")
	}
}

// Compile compiles a schema. find returns the text of an import, or why there is none. The error is of
// type Errors.
func Compile(text string, find func(name string) (string, error)) (*File, error) {
	c := &compilation{find: find, file: &File{Text: text, Imports: map[string]string{}, hidesEntries: map[string]bool{}}}
	c.report = reporter.NewReporter(c.note, nil)
	compiler := protocompile.Compiler{
		Resolver: protocompile.ResolverFunc(c.resolve), Reporter: c.report,
		MaxParallelism: 1, SourceInfoMode: protocompile.SourceInfoStandard,
	}
	files, err := compiler.Compile(context.Background(), Main)
	if at, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		_ = c.note(at) // the compiler has stopped already
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	switch {
	case len(c.errs) > 0:
		return nil, c.errs
	case err != nil:
		return nil, Errors{{File: Main, Msg: err.Error()}}
	}
	c.file.FileDescriptor, c.file.own = files[0], standsFor(nil, files[0])
	return c.file, nil
}

// standsFor appends a file, each once. One without messages stands for what it imports publicly: that is how
// a subject gets the message of a shared file.
func standsFor(found []protoreflect.FileDescriptor, file protoreflect.FileDescriptor) []protoreflect.FileDescriptor {
	if slices.ContainsFunc(found, func(f protoreflect.FileDescriptor) bool { return f.Path() == file.Path() }) {
		return found
	}
	found = append(found, file)
	for i := range file.Imports().Len() {
		if imported := file.Imports().Get(i); imported.IsPublic && file.Messages().Len() == 0 {
			found = standsFor(found, imported.FileDescriptor)
		}
	}
	return found
}

// compilation is the state of one Compile. The compiler's goroutines may outlive a failed one.
type compilation struct {
	find   func(string) (string, error)
	report reporter.Reporter

	mu    sync.Mutex
	file  *File
	size  int
	errs  Errors
	ended bool
}

var errEnded = errors.New("the compilation has ended")

func (c *compilation) note(err reporter.ErrorWithPos) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended || len(c.errs) == maxErrors {
		return errEnded
	}
	at := err.GetPosition()
	c.errs = append(c.errs, Error{at.Filename, at.Line, at.Col, err.Unwrap().Error()})
	return nil
}

// resolve parses a file for the compiler.
func (c *compilation) resolve(name string) (protocompile.SearchResult, error) {
	if found, err := standard.FindFileByPath(name); err == nil {
		return found, nil
	}
	text, err := c.text(name)
	if err != nil {
		return protocompile.SearchResult{}, fmt.Errorf("import %q: %w", name, err)
	}
	found, err := parse(name, text, c.report)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.file.hidesEntries[name] = found.ParseResult != nil
	return found, err
}

// text returns the text of a file. One that is given comes before one that is built in.
func (c *compilation) text(name string) (text string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.ended:
		return "", errEnded
	case name == Main:
		text = c.file.Text
	default:
		if text, err = c.find(name); err != nil {
			if text, ok := builtIn(name); ok {
				return text, nil
			}
			return "", err
		}
		c.file.Imports[name] = text
	}
	if c.size += len(text); c.size > MaxSize {
		return "", fmt.Errorf("the schema and its imports are larger than %d MiB", MaxSize>>20)
	}
	return text, nil
}
