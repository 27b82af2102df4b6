package protoschema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file finds the messages of a file.

// Top returns the messages at the top of the file.
func (f *File) Top() (top []protoreflect.MessageDescriptor) {
	for _, file := range f.own {
		top = append(top, list(file.Messages())...)
	}
	return top
}

// Declared returns all messages of the file, also those within others.
func (f *File) Declared() (all []protoreflect.MessageDescriptor) {
	for _, file := range f.own {
		all = declared(all, file.Messages())
	}
	return all
}

// Message returns the message of a name, which may lack its package, or the only one at the top if name
// is "". The error lists those to choose from.
func (f *File) Message(name string) (protoreflect.MessageDescriptor, error) {
	found := f.Top()
	if name != "" {
		found = f.named(name)
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(f.Top()) == 0 && len(found) == 0:
		return nil, errors.New("the schema does not declare any message")
	case name == "":
		return nil, fmt.Errorf("is missing, and the schema declares several messages; expected %s", choices(found))
	case len(found) == 0:
		found = f.Declared()
	}
	return nil, fmt.Errorf("found %q, but expected %s", name, choices(found))
}

func choices(messages []protoreflect.MessageDescriptor) string {
	const most = 20
	if names := Names(messages); len(names) > most {
		return fmt.Sprintf("%s or one of %d more", strings.Join(names[:most], ", "), len(names)-most)
	} else if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " or " + names[last]
	}
	return string(messages[0].FullName())
}

// named returns the message with a full name, in the file or its imports. If none has it, it returns
// those whose names end in it, of the file itself if it has any.
func (f *File) named(name string) []protoreflect.MessageDescriptor {
	name = strings.TrimPrefix(name, ".")
	var all []protoreflect.MessageDescriptor
	for _, file := range withImports(nil, f.FileDescriptor) {
		all = declared(all, file.Messages())
	}
	if i := slices.IndexFunc(all, func(m protoreflect.MessageDescriptor) bool { return string(m.FullName()) == name }); i >= 0 {
		return all[i : i+1]
	}
	differs := func(m protoreflect.MessageDescriptor) bool { return !strings.HasSuffix(string(m.FullName()), "."+name) }
	if own := slices.DeleteFunc(f.Declared(), differs); len(own) > 0 {
		return own
	}
	return slices.DeleteFunc(all, differs)
}

// At returns the message to which the message indexes of a record lead.
//
// In a text that declares maps as map<K, V>, Confluent's Java client counts the declared messages. A
// descriptor also has one for the entries of each map, and other clients count these too.
func (f *File) At(indexes []int) (protoreflect.MessageDescriptor, error) {
	return f.at(indexes, func(next protoreflect.MessageDescriptor) bool {
		return f.hidesEntries[next.ParentFile().Path()] || next.IsMapEntry()
	})
}

// AlsoAt returns another message that the indexes may mean, or nil. Confluent's Go client registers a text,
// and yet counts as in a descriptor.
func (f *File) AlsoAt(indexes []int) protoreflect.MessageDescriptor {
	read, _ := f.At(indexes)
	if other, err := f.at(indexes, func(protoreflect.MessageDescriptor) bool { return false }); err == nil && other != read {
		return other
	}
	return nil
}

// at follows indexes. skipsEntries says how to count where a descriptor would lead to next.
func (f *File) at(indexes []int, skipsEntries func(next protoreflect.MessageDescriptor) bool) (m protoreflect.MessageDescriptor, err error) {
	all := f.Top()
	for _, i := range indexes {
		if written := slices.DeleteFunc(slices.Clone(all), protoreflect.MessageDescriptor.IsMapEntry); i < len(written) && skipsEntries(all[i]) {
			all = written
		}
		if i >= len(all) || all[i].IsMapEntry() {
			return nil, fmt.Errorf("the schema has no message at the message indexes %v", indexes)
		}
		m, all = all[i], list(all[i].Messages())
	}
	return m, nil
}

// Called returns the message whose own name a record has, without those around it. One at the top comes first.
func (f *File) Called(name string) (protoreflect.MessageDescriptor, error) {
	differs := func(m protoreflect.MessageDescriptor) bool { return string(m.Name()) != name }
	found := slices.DeleteFunc(f.Top(), differs)
	if len(found) == 0 {
		found = slices.DeleteFunc(f.Declared(), differs)
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("the record names the message %.100q, but the schema has %d messages of that name "+
			"instead of exactly one", name, len(found))
	}
	return found[0], nil
}

// Names returns the full names of messages.
func Names(messages []protoreflect.MessageDescriptor) (names []string) {
	for _, m := range messages {
		names = append(names, string(m.FullName()))
	}
	return names
}

func list(messages protoreflect.MessageDescriptors) []protoreflect.MessageDescriptor {
	all := make([]protoreflect.MessageDescriptor, messages.Len())
	for i := range all {
		all[i] = messages.Get(i)
	}
	return all
}

func declared(found []protoreflect.MessageDescriptor, messages protoreflect.MessageDescriptors) []protoreflect.MessageDescriptor {
	for _, m := range list(messages) {
		if !m.IsMapEntry() {
			found = declared(append(found, m), m.Messages())
		}
	}
	return found
}

// withImports appends a file and all that it imports, each once.
func withImports(found []protoreflect.FileDescriptor, file protoreflect.FileDescriptor) []protoreflect.FileDescriptor {
	if slices.ContainsFunc(found, func(f protoreflect.FileDescriptor) bool { return f.Path() == file.Path() }) {
		return found
	}
	found = append(found, file)
	for i := range file.Imports().Len() {
		found = withImports(found, file.Imports().Get(i).FileDescriptor)
	}
	return found
}
