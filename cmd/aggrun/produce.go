package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/example"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/spec"
)

func produceCommand(s streams) *cobra.Command {
	o := &produceOptions{}
	c := &cobra.Command{
		Use:   "produce",
		Short: "Write records to the example topics",
		Long: `Produce writes records to the topics that the init-example command created, until
Ctrl-C or until --max-messages are written.

Each record's timestamp is set by --start and --frequency. By default the first
record has the current time, and the others follow in real time. If --start is in
the past, records are written as fast as --rate allows until they reach the present.`,
		Example: `  # 10 records per second and topic, for a minute.
  aggrun produce --max-messages 600 --brokers localhost:9092 \
      --source-registry http://localhost:8081

  # The last hour, as fast as possible.
  aggrun produce --start -1h --max-messages 36000 --brokers localhost:9092 \
      --source-registry http://localhost:8081

  # Imitate an untidy source: every fifth record is up to 400 ms late, partition 0
  # is empty, and partition 1 pauses for 30 s after 2 min.
  aggrun produce --disorder 20 --disorder-by 400ms --empty 0 --silent 1=30s@2m \
      --brokers localhost:9092 --source-registry http://localhost:8081`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	return c
}

// produceOptions are the flags of produce.
type produceOptions struct {
	exampleTopics
	load     example.Load
	rate     rate
	start    flags.When
	disorder float64 // percent
	silent   silences
	empty    []int
}

func (o *produceOptions) bind(fs *pflag.FlagSet) {
	o.exampleTopics.bind(fs)
	flags.Number(fs, &o.load.Frequency, "frequency", 10, leastRate, mostFrequency, "`N` records per second of event time in each topic")
	flags.Number(fs, &o.load.Messages, "max-messages", 0, 0, flags.Unbounded, "stop after `N` records in each topic; 0 never stops")
	fs.Var(&o.rate, "rate", "maximum number of records to write per second, across all topics")
	fs.Var(&o.start, "start", "timestamp of the first record: "+flags.Times+"; now by default")
	flags.Number(fs, &o.disorder, "disorder", 0, 0, 100, "give `PERCENT` of the records an earlier timestamp, so that they are out of order")
	flags.Duration(fs, &o.load.DisorderBy, "disorder-by", 500*time.Millisecond, "move those timestamps back by at most `TIME`, such as 400ms")
	fs.Var(&o.silent, "silent", "pause a partition of each topic for SPAN of event time, beginning AFTER the start; "+
		"without SPAN it never resumes; repeatable")
	flags.Numbers(fs, &o.empty, "empty", 0, math.MaxInt32, "write nothing to the partitions `N,...` of each topic")
	flags.Number(fs, &o.load.Keys, "keys", 0, 0, flags.Unbounded, "give records one of `N` keys, which determines "+
		"their partition; 0 writes no keys")
	flags.Number(fs, &o.fields, "fields", 10, 1, mostFields, "`N` fields in each plain JSON record; Avro records "+
		"follow the topic's schema")
	fs.Uint64Var(&o.load.Seed, "seed", 1, "use `N` as the random seed; the same seed gives the same records")
}

func (o *produceOptions) run(ctx context.Context, s streams) error {
	source, topics, err := o.check(s)
	if err != nil {
		return err
	}
	load := o.load
	load.Topics, load.Rate, load.Disorder, load.Silence = topics, o.rate.most, o.disorder/100, o.silent
	for _, p := range o.empty {
		load.Silence = append(load.Silence, example.Silence{Partition: int32(p)})
	}
	if load.Start, err = o.from(time.Now()); err != nil {
		return err
	}
	report := func(p example.Progress) { printProgress(s.err, p) }
	done, err := source.Produce(ctx, load, 5*time.Second, report)
	if done.Written > 0 {
		printProgress(s.err, done)
	}
	if err == nil && load.Messages > 0 {
		return ctx.Err() // A signal is the normal end only if there is no other.
	}
	return err
}

// from returns the time at which event time starts. Zero means now.
func (o *produceOptions) from(now time.Time) (time.Time, error) {
	switch at := o.start.Start(time.UTC, now); {
	case at == nil:
		return time.Time{}, nil
	case at.Kind == spec.StartTime:
		return at.Time, nil
	case at.Kind == spec.StartAgo:
		return now.Add(-at.Ago).Truncate(time.Millisecond), nil
	}
	return time.Time{}, fmt.Errorf("--start %s: expected %s", &o.start, flags.Times)
}

func printProgress(w io.Writer, p example.Progress) {
	fmt.Fprintf(w, "%d records, %.0f/s, event time %s\n", p.Written, p.Rate(), p.Until.UTC().Format("2006-01-02T15:04:05.000Z"))
}

// rate is the largest number of messages a second. 0 means no limit.
type rate struct{ most float64 }

func (r *rate) Type() string { return "N|max" }

func (r *rate) String() string {
	if r.most == 0 {
		return "max"
	}
	return strconv.FormatFloat(r.most, 'f', -1, 64)
}

func (r *rate) Set(text string) error {
	if text == "max" {
		r.most = 0
		return nil
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= leastRate) {
		return errors.New("expected a number of records per second, or max")
	}
	r.most = n
	return nil
}

// silences is a list of example.Silence in the syntax of flags.
type silences []example.Silence

func (s *silences) Type() string { return "PARTITION[=SPAN][@AFTER]" }

func (s *silences) String() string {
	var texts []string
	for _, q := range *s {
		texts = append(texts, fmt.Sprintf("%d=%v@%v", q.Partition, q.Span, q.After))
	}
	return strings.Join(texts, ",")
}

func (s *silences) Set(text string) error {
	var q example.Silence
	rest, after, later := strings.Cut(text, "@")
	number, span, bounded := strings.Cut(rest, "=")
	n, err := strconv.ParseInt(number, 10, 32)
	if err != nil || n < 0 {
		return errors.New("expected a partition number with an optional pause, such as 1, 1=30s or 1=30s@2m")
	}
	q.Partition = int32(n)
	if bounded {
		if q.Span, err = positive(span); err != nil {
			return err
		}
	}
	if later {
		if q.After, err = positive(after); err != nil {
			return err
		}
	}
	*s = append(*s, q)
	return nil
}

func positive(text string) (time.Duration, error) {
	d, err := spec.ParseDuration(text)
	if err == nil && d <= 0 {
		err = fmt.Errorf("found %q, expected a positive duration", text)
	}
	return d, err
}
