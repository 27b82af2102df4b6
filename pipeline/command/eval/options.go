package eval

import (
	"io"
	"log/slog"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/spec"
)

// Options say what aggrun eval reads, and where its output goes.
type Options struct {
	Name    string // of the input, for messages
	Input   io.Reader
	Waits   bool            // the input can make its reader wait, as a pipe does
	Topic   string          // of the records; "": the only one that is possible
	Only    string          // the only pipeline whose results are printed; "": all
	Schemas string          // a folder with the schemas of topics; "": none
	Time    *spec.TimeField // replaces that of the sources; may be nil
	Decimal string          // of a table: one of csvrecords.Decimals; "": as its values show
	Dates   string          // of a table: one of csvrecords.DateOrders; "": as its values show

	Encoding string // of the input: a name that textfile.CheckEncoding accepts, or ""

	Timestamp time.Time // the Kafka timestamp of every record; zero: they have none

	Spans     io.Reader // the records of window.from; nil: none are given
	SpansName string

	Result func(*results.Record) error
	Flush  func() error     // after the results that came together
	Note   func(spec.Error) // of lines that are in no result, and of doubts about the spec
	Log    *slog.Logger     // for what a worker would log

	// Release is called when the input pauses or ends, so that the output can print what it holds back. It may be nil.
	Release func() error
}
