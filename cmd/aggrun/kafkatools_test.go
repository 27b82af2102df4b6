package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaTools stand in for those of Kafka's command line tools that the documents use.
var kafkaTools = map[string]func(context.Context, *kgo.Client, string) error{
	"kafka-topics.sh": func(ctx context.Context, c *kgo.Client, topic string) error {
		created, err := kadm.NewClient(c).CreateTopic(ctx, 1, -1, nil, topic)
		if err != nil {
			return err
		}
		return created.Err
	},
	"kafka-console-producer.sh": func(ctx context.Context, c *kgo.Client, topic string) error {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			c.Produce(ctx, &kgo.Record{Topic: topic, Value: []byte(lines.Text())}, nil)
		}
		return c.Flush(ctx)
	},
	"kafka-console-consumer.sh": func(ctx context.Context, c *kgo.Client, topic string) error {
		ends, err := kadm.NewClient(c).ListCommittedOffsets(ctx, topic)
		if err != nil {
			return err
		}
		left := map[int32]int64{}
		ends.Each(func(o kadm.ListedOffset) {
			if o.Offset > 0 {
				left[o.Partition] = o.Offset
			}
		})
		c.AddConsumeTopics(topic)
		for len(left) > 0 && ctx.Err() == nil {
			c.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				if !r.Attrs.IsControl() {
					fmt.Println(string(r.Value))
				}
				if r.Offset+1 >= left[r.Partition] {
					delete(left, r.Partition)
				}
			})
		}
		return ctx.Err()
	},
}

// asTool makes a program of a tool.
func asTool(use func(context.Context, *kgo.Client, string) error) func() {
	return func() {
		f := flag.NewFlagSet(filepath.Base(os.Args[0]), flag.ExitOnError)
		brokers, topic := f.String("bootstrap-server", "", "address"), f.String("topic", "", "topic")
		f.Bool("create", true, "create the topic")
		f.Bool("from-beginning", true, "read all of it")
		f.String("isolation-level", "read_committed", "the only level that this stand-in has")
		_ = f.Parse(os.Args[1:]) // it exits
		ctx, cancel := context.WithTimeout(context.Background(), patient)
		defer cancel()
		c, err := kgo.NewClient(kgo.SeedBrokers(*brokers), kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		if err == nil {
			err = use(ctx, c, *topic)
			c.Close()
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, f.Name(), err)
			os.Exit(1)
		}
	}
}
