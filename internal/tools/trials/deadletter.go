//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// deadLetter is the trial of a dead-letter topic that is deleted. A pipeline with a bad
// record has to wait and report it, drop nothing, and continue once the topic exists
// again.
type deadLetter struct{ bad int }

func bindDeadLetter(fs *flag.FlagSet) func(context.Context, *stage) error {
	l := &deadLetter{}
	fs.IntVar(&l.bad, "bad", 10, "`NUMBER` of bad records")
	return l.run
}

func (l *deadLetter) run(ctx context.Context, s *stage) error {
	d, err := s.disturb(ctx, 1, "3s", "10s")
	if err != nil {
		return err
	}
	letters := d.first.name + "-dead-letter"
	producer, err := s.produce(s.name, 1, "--frequency", "200")
	if err != nil {
		return err
	}
	if err := d.begin(ctx, "w1"); err != nil {
		return err
	}
	if err := d.loseLetters(ctx, letters); err != nil {
		return err
	}
	if err := d.spoil(ctx, l.bad); err != nil {
		return err
	}
	err = await(ctx, 2*time.Minute, "the worker says that it waits", func() (bool, error) {
		return d.workers[0].says("code=dead-letters-blocked"), d.fallen()
	})
	d.check(err == nil, "without its dead-letter topic the worker waits, and says so: %s", d.workers[0].said(1))
	if resp, err := s.admin.CreateTopic(ctx, 1, -1, nil, letters); cmp.Or(err, resp.Err) != nil {
		return cmp.Or(err, resp.Err)
	}
	if err := errors.Join(d.lettersThere(ctx, letters, l.bad), d.settled(ctx), producer.stop(ctx), d.end(ctx), d.follower.stop()); err != nil {
		return err
	}
	return l.conclude(ctx, d, letters)
}

// loseLetters has the worker create its dead-letter topic for one bad record, and deletes the topic.
func (d *disturbed) loseLetters(ctx context.Context, letters string) error {
	if err := d.spoil(ctx, 1); err != nil {
		return err
	}
	err := await(ctx, time.Minute, "the first dead letter is there", func() (bool, error) {
		n := 0
		return d.read(ctx, []string{letters}, func(record) { n++ }) == nil && n > 0, d.fallen()
	})
	if err == nil {
		_, err = d.admin.DeleteTopic(ctx, letters)
	}
	return err
}

// spoil writes records that cannot be decoded.
func (d *disturbed) spoil(ctx context.Context, n int) error {
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: d.topics[0], Value: fmt.Appendf(nil, "bad %d", i)})
	}
	return d.client.ProduceSync(ctx, records...).FirstErr()
}

// lettersThere waits until there are as many dead letters as are due.
func (d *disturbed) lettersThere(ctx context.Context, letters string, due int) error {
	return await(ctx, 2*time.Minute, fmt.Sprintf("%d dead letters are there", due), func() (bool, error) {
		n := 0
		err := d.read(ctx, []string{letters}, func(record) { n++ })
		if kerr.IsRetriable(err) { // Brokers learn of a new topic a moment after the controller has confirmed it.
			return false, d.fallen()
		}
		return n >= due, cmp.Or(err, d.fallen())
	})
}

// lettersOnce checks that each bad record is in the dead-letter topic once.
func (d *disturbed) lettersOnce(ctx context.Context, letters string, bad int) error {
	values := map[string]int{}
	if err := d.read(ctx, []string{letters}, func(r record) { values[string(r.Value)]++ }); err != nil {
		return err
	}
	once := len(values) == bad
	for _, n := range values {
		once = once && n == 1
	}
	d.check(once, "%d bad records, each once in the dead-letter topic", bad)
	return nil
}

func (l *deadLetter) conclude(ctx context.Context, d *disturbed, letters string) error {
	if err := d.lettersOnce(ctx, letters, l.bad); err != nil {
		return err
	}
	first, err := d.results(ctx, d.first, d.topics)
	if err != nil {
		return err
	}
	records, err := d.records(ctx, d.topics)
	d.check(err == nil && len(first.twice) == 0 && first.counted == records-int64(l.bad+1), "%d windows, each once; %d records, %d counted, %d dead letters",
		len(first.windows), records, first.counted, l.bad+1)
	return err
}
