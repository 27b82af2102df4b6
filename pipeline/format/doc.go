// Package format defines the interfaces that a record format implements, and has the code that all formats share. A
// format decodes the bytes of source records into the columns of a stream.Batch, and some formats also encode results.
// Begin with the type Format in format.go.
//
// Each format is a package below this one: avro, protobuf, jsonschema, plainjson, influx, otlp and text. The package
// formats, in the same folder, has the table that lists them. Package records connects the formats to Kafka records, and
// registry to schema registries. These and the checks look a format up in that table, so they need no change when one is
// added.
//
// # Adding a format
//
//  1. Write its package. It imports this package, and must not depend on the table or on the internals of another
//     format.
//  2. Add a row, a Format, to the table in package formats. The row's Writers let `aggrun test` and `aggrun eval`
//     produce records in the format. If sinks can use the format, also set NewEncoder, and ShowResult if the encoder is
//     a Flattener.
//  3. Add its name to schema.cue, and a row to the table in spec/format.go. That row has what the core needs to know:
//     whether the format has schemas, whether it has an event time of its own, and its default grouping.
//
// # Formats with schemas
//
// Format.Parse turns a schema from a registry into a Schema, and Format.Load does the same for a schema file. Both
// describe the records as a tree of Type values, and pass it to NewSchema together with an Encoding. Paths, globs,
// within, aliases, the startup checks and all their messages then work as they do for Avro.
//
// In that tree, describe a value that can be missing as a union with KindNull. Describe a time as KindLong with the
// Logical type "timestamp-nanos", and a duration as KindLong with "duration-nanos". Type.Of and Member.Of can hold the
// format's own descriptors.
//
// Encoding.Compile builds a decoder. It calls Schema.Want, which checks the requested columns against the schema and
// returns a tree of Wanted nodes that says what to read. For each node that has Columns, the decoder reads a Value and
// calls Cursor.Store, which converts the value for each column. If a record lacks the node w, the decoder calls
// Cursor.Missing(w.All()). It reads all elements of an array (Wanted.Every) through Cursor.OfElement, and all entries
// of an object (Wanted.Objects) through Cursor.Nest. Package avro is the example to follow: its program.go compiles a
// decoder, and its decode.go runs it.
//
// An Encoding can also implement these optional interfaces:
//
//   - Messages, if the bytes after the schema id select one of several record types;
//   - Cutter, so that within can lead through arrays;
//   - Walker, so that the log can list the keys of maps.
//
// # Formats without schemas
//
// Without a schema, fields are discovered as records arrive. Format.Schemaless makes a decoder for the columns that are
// known so far. When the decoder meets a number that has no column yet, it returns the error NewFields, and the worker
// adds the columns and asks for a new decoder. Code that inspects sample records (startup, plan, init and tail) sees
// them as JSON, through Schemaless.Show. Package plainjson is the example to follow.
//
// If the same bytes occur in many records, as the tags of a series do, a decoder can cache their decoded Cells in a
// Memo.
//
// # Several rows in one record
//
// If a record can hold several rows, or none, its decoder has to implement Splitter. For a format with schemas,
// Schema.Compile builds the Splitter from the format's Cutter. Other formats can use Outer to decode the fields that
// the rows of a record share only once.
//
// # Event time
//
// If spec/format.go says that a format has an event time of its own, a source without a time setting gets the column
// {Path: spec.OwnTime, Form: stream.Time}. Batch.Times already holds the timestamp of the Kafka record when the decoder
// runs, so the decoder simply leaves it unchanged for a row that has no time.
package format
