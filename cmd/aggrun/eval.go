package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/display"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/internal/files/csvrecords"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/command/eval"
	"github.com/aggrun/aggrun/pipeline/command/vet"
	"github.com/aggrun/aggrun/spec"
)

// evalOptions are the flags of eval.
type evalOptions struct {
	specs
	eval.Options
	time                   string
	timestamp              flags.When
	format, decimal, dates choice
}

func evalCommand(s streams) *cobra.Command {
	o := &evalOptions{format: choice{results.Formats[0], results.Formats}}
	c := &cobra.Command{
		Use:   "eval [FILE]",
		Short: "Run a spec over a file of JSON Lines or CSV",
		Long: `Eval runs pipelines over a file or standard input, and prints the results as tail
does. Each line is the value of one record, in JSON, line protocol or plain text.
A single JSON array also works, and so does CSV with a header. Eval does not need
Kafka, and its memory use does not grow with the input.

Lines have no Kafka timestamp, so unless the format includes a time, the event time
must come from a field. Name that field in source.time or with --time. Invalid, late
and filtered lines are reported on standard error. A result that may not be exact,
for example because its window had an invalid line, is printed with its warnings.
The exit code is 1 if the input cannot be read, if it has bad lines and no usable ones,
or if a line is bad and on_error is fail.

If a JSON array is wrapped in an object, name its field in source.within.

If a CSV file has the date and the time of day in two columns, join their names, as
in --time Date+Time. Columns without a name are called column_1, column_2 and so on.`,
		Example: `  # Try a spec on some records.
  aggrun eval -f examples/wind-vector --time at examples/wind-vector/readings.jsonl`,
		Args: atMost(1),
		RunE: func(c *cobra.Command, args []string) error {
			return o.run(c.Context(), s, append(args, "-")[0])
		},
	}
	fs := c.Flags()
	o.bind(fs)
	fs.StringVar(&o.time, "time", "", "take event time from `FIELD[:UNIT]`, like source.time; UNIT is s, ms, us or ns")
	fs.Var(&o.timestamp, "timestamp", "give every line this Kafka timestamp, such as 2025-12-24 or now; times of syslog take their year from it")
	fs.StringVar(&o.Topic, "topic", "", "treat the lines as records of `TOPIC`, if the specs read several topics")
	fs.StringVar(&o.SpansName, "spans", "", "read the records for window.from from `FILE`, one per line")
	fs.StringVar(&o.Only, "only", "", "print only the results of the pipeline `NAME`")
	fs.StringVar(&o.Schemas, "schemas", "", "look for TOPIC.avsc, .proto or .schema.json in `DIR` first, and then "+
		"beside the spec; without a schema, lines are read as JSON")
	fs.Var(&o.format, formatFlag, "print a table, one JSON object per line, or CSV")
	o.decimal, o.dates = choice{allowed: csvrecords.Decimals}, choice{allowed: csvrecords.DateOrders}
	fs.Var(&o.decimal, "decimal", "the decimal mark in CSV, if it cannot be detected")
	fs.Var(&o.dates, "dates", "whether the day, the month or the year comes first in CSV, if it cannot be detected")
	fs.StringVar(&o.Encoding, "encoding", "", "read the input in the encoding `NAME`, such as windows-1252 or shift_jis, "+
		"if it is not in UTF-8 and has no byte order mark")
	return c
}

var timeFlag = regexp.MustCompile(`^(.+?)(?::(s|ms|us|ns))?$`)

func (o *evalOptions) run(ctx context.Context, s streams, path string) error {
	if err := textfile.CheckEncoding(o.Encoding); o.Encoding != "" && err != nil {
		return fmt.Errorf("--encoding: %w", err)
	}
	_, plans, err := o.load()
	if err == nil && o.Only != "" {
		_, err = only(plans, []string{o.Only})
	}
	if err != nil {
		return err
	}
	s.warn(vet.Findings(plans), "text")
	if m := timeFlag.FindStringSubmatch(o.time); m != nil {
		o.Time = &spec.TimeField{Field: m[1], Unit: cmp.Or(spec.TimeUnit(m[2]), spec.Seconds)}
	}
	o.Timestamp = o.timestamp.Time(time.UTC, time.Now())
	if o.timestamp.Given() && o.Timestamp.Unix() <= 0 {
		return fmt.Errorf("--timestamp %s: expected a time after 1970, such as 2025-12-24 or now", &o.timestamp)
	}
	file, err := o.open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if o.SpansName != "" {
		all, err := os.ReadFile(o.SpansName)
		if err != nil {
			return fmt.Errorf("--spans: %w", err)
		}
		o.Spans = bytes.NewReader(all)
	}
	o.Decimal, o.Dates = o.decimal.word, o.dates.word
	rows := display.BufferedRows(s.out, o.format.word, plans)
	if o.format.word == "csv" {
		csv := display.NewCSV(s.out, s.err)
		csv.Hold()
		o.Release = csv.Release
		rows = csv
	}
	o.Result, o.Flush = rows.Write, rows.Flush
	o.Note = func(e spec.Error) { fmt.Fprintln(s.err, words.Lines(e.Error())) }
	o.Log = slog.New(slog.NewTextHandler(s.err, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return eval.Run(ctx, plans, o.Options)
}

// open opens the input; - is standard input.
func (o *evalOptions) open(path string) (file *os.File, err error) {
	if file, o.Name = os.Stdin, "stdin"; path != "-" {
		if file, err = os.Open(path); err != nil {
			return nil, err
		}
		o.Name = path
	}
	info, err := file.Stat()
	if err == nil && info.IsDir() {
		err = errors.Join(fmt.Errorf("%s is a folder, but the input must be a file with one record per line. "+
			"Use -f to pass a spec", path), file.Close())
	}
	if err != nil {
		return nil, err
	}
	o.Input, o.Waits = file, !info.Mode().IsRegular()
	return file, nil
}
