package spec

import "slices"

// Format is the encoding of the record values of a source or a sink. The empty Format is treated like [FormatAvro].
type Format string

// The values of format.
const (
	// FormatAvro is Avro. Each record starts with the id of its schema in a registry, unless the source has a
	// [SchemaFile].
	FormatAvro Format = "avro"
	// FormatJSON is plain JSON, without a schema or a registry. A source record holds an object, an array of objects,
	// or JSON lines.
	FormatJSON Format = "json"

	// FormatInflux is InfluxDB's line protocol.
	FormatInflux Format = "influx"
	// FormatOTLP is OpenTelemetry's format for metrics. Only sources can have it.
	FormatOTLP Format = "otlp"
	// FormatText is plain text. A record is one string, which is named value. Only sources can have it.
	FormatText Format = "text"
	// FormatProtobuf is Protobuf without a registry. Only sources can have it, and they need a [SchemaFile].
	FormatProtobuf Format = "protobuf"
)

// formats has what specs and plans need to know about each format. pipeline/format/formats has the rest.
var formats = map[Format]struct {
	title      string   // the name of a schemaless format in messages
	schemaless bool     // the records contain their own field names
	unit       TimeUnit // the unit of the format's built-in event time, or "" if it has none
	series     []string // the default of group_by
}{
	FormatAvro:   {},
	FormatJSON:   {title: "plain JSON", schemaless: true},
	FormatText:   {title: "plain text", schemaless: true},
	FormatInflux: {title: "line protocol", schemaless: true, unit: Nanoseconds, series: []string{Measurement, "tags.*"}},
	FormatOTLP:   {title: "OTLP", schemaless: true, unit: Nanoseconds, series: []string{"name", "attributes.*", "resource.*"}},
}

// SeriesNames returns the names that together identify a time series in this format, or nil if the format has no
// series. They are those of [Format.Series], plus "scope" for OTLP, because two libraries in one process can report the
// same metric.
func (f Format) SeriesNames() []string {
	if f == FormatOTLP { // two libraries of a process can have the same metric
		return append(slices.Clone(formats[f].series), "scope")
	}
	return slices.Clone(formats[f].series)
}

// OwnTime is the name under which a spec refers to the timestamp that line protocol and OTLP have in each row. In the
// other formats, it stands for the row's event time in seconds since the epoch.
const OwnTime = "$time"

// Schemaless reports whether records in this format can be decoded without a schema. That is true for plain JSON, plain
// text, line protocol and OTLP.
func (f Format) Schemaless() bool { return formats[f].schemaless }

// SchemaFile is the schema of Avro or Protobuf records that have no schema id. [Load] reads the file and its imports,
// so nothing has to read them later.
type SchemaFile struct {
	// Path is the path as the spec writes it. A relative path starts at the folder of the spec file.
	Path string
	// Message is the full name of the Protobuf message in the records. A spec may leave it out if the file has only one
	// message, and Load then fills it in. It is empty for Avro.
	Message string
	// Content is the content of the file.
	Content []byte
	// Imports has the content of each file that a Protobuf schema imports, by the name in its import statement.
	Imports map[string][]byte
}

// NeedsRegistry reports whether decoding the source's record values requires a schema registry.
func (s Source) NeedsRegistry() bool { return !s.Format.Schemaless() && s.Schema == nil }

// NeedsRegistry reports whether the schema of the results is registered in a schema registry, which is the case for
// Avro.
func (s Sink) NeedsRegistry() bool { return !s.Format.Schemaless() }

// defaultFormat is the format of results if none is given. It is plain JSON if no
// source needs a registry.
func defaultFormat(sources []Source) Format {
	if slices.ContainsFunc(sources, Source.NeedsRegistry) {
		return ""
	}
	return FormatJSON
}
