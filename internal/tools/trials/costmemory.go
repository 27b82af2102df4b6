//go:build unix

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/internal/benchmark/resident"
)

// backlog describes Avro records of doubles, in windows of 1 s.
type backlog struct{ keys, fields, perResult, windows int }

func (b backlog) records() int { return b.keys * b.perResult * b.windows }

// memoryCost measures a worker that reads a backlog to its end, and writes all of its windows.
func memoryCost(b backlog) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		sources, err := s.makeTopics(ctx, name, 1)
		if err != nil {
			return nil, err
		}
		settings := fmt.Sprintf(`source: {topics: [%s], fields: ["value*"]}, window: %s, operations: [count, min, max, mean, stdev]`, sources[0], shortWindow)
		if b.keys > 1 {
			settings += fmt.Sprintf(", group_by: [device], max_groups: %d", b.keys)
		}
		return func(ctx context.Context, r *costRun) error {
			w, err := r.worker(r.name, fmt.Sprintf("%s, sink: {topic: %s-all}", settings, r.name), "--until-end", "--close-open")
			if err != nil {
				return err
			}
			peak, err := resident.PeakUntilExit(w.cmd.Process.Pid, func() error { return w.wait(ctx) })
			if err != nil {
				return err
			}
			if peak == 0 {
				return fmt.Errorf("the peak memory of %s is unknown: this needs Linux", w.name)
			}
			r.note("CPU per record, µs", w.cpuAtExit()*1e6/float64(b.records()))
			r.note("peak MB", megabytes(peak))
			return nil
		}, b.fill(ctx, s, sources[0])
	}
}

// fill writes the records. The keys take turns, and each has one partition. A single key has all.
func (b backlog) fill(ctx context.Context, s *stage, topic string) error {
	schema, err := b.register(ctx, s.sourceRegistry, topic+"-value")
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(s.options(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return err
	}
	defer client.Close()
	outcome := kgo.AbortingFirstErrPromise(client)
	first, each := time.Now().Add(-time.Minute-time.Duration(b.windows)*time.Second).Truncate(time.Second), b.keys*b.perResult
	for i := range b.records() {
		header := binary.BigEndian.AppendUint32(make([]byte, 1, 16+8*b.fields), uint32(schema)) // behind the magic byte, 0
		value := binary.AppendVarint(header, int64(i%b.keys))
		for range b.fields {
			value = binary.LittleEndian.AppendUint64(value, math.Float64bits(rand.Float64()))
		}
		at := first.Add(time.Duration(i) * time.Second / time.Duration(each))
		client.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Timestamp: at, Value: value}, outcome.Promise())
	}
	return errors.Join(client.Flush(ctx), outcome.Err())
}

func (b backlog) register(ctx context.Context, registry, subject string) (id int32, err error) {
	members := []string{`{"name": "device", "type": "int"}`}
	for i := range b.fields {
		members = append(members, fmt.Sprintf(`{"name": "value%d", "type": "double"}`, i))
	}
	client, err := sr.NewClient(sr.URLs(registry))
	if err != nil {
		return 0, err
	}
	// The topic was made with another schema, and workers check their specs against the latest.
	if _, err := client.DeleteSubject(ctx, subject, sr.SoftDelete); err != nil {
		return 0, err
	}
	made, err := client.CreateSchema(ctx, subject, sr.Schema{Schema: `{"type": "record", "name": "Backlog", "fields": [` + strings.Join(members, ", ") + `]}`})
	return int32(made.ID), err
}
