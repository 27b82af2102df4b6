package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// ends finds out where silent partitions end, for all pipelines of a process. Each
// pipeline asks again and again as long as nothing comes, and hundreds of them would
// keep the brokers busy. So one request is for all partitions that a pipeline wants,
// and its answer serves all that want it soon after. Partitions whose last request
// failed are asked for separately: their answers take long while a leader is looked
// for.
type ends struct {
	client *Client

	mu      sync.Mutex
	wanted  map[stream.Partition]wanted
	known   map[stream.Partition]known
	healthy chan struct{} // closed when the request under way is answered; nil when there is none
	ailing  chan struct{} // the same, for partitions whose last request failed
}

// wanted is a request for a partition's end.
type wanted struct {
	at  time.Time
	age time.Duration // the largest age that an answer may have
}

// known is the answer about a partition.
type known struct {
	asked        time.Time
	stable, high int64
	err          error
}

const (
	forgetEnds = 3 * time.Second // after this time without a request, a partition's end is no longer wanted
	endsLimit  = 2 * time.Second // of a request to the brokers
)

// EndsAge returns how old an answer may be, for partitions that become idle after idle.
// It is half of the time after which a worker asks again.
func EndsAge(idle time.Duration) time.Duration {
	return min(max(idle/8, 25*time.Millisecond), 500*time.Millisecond)
}

func newEnds(client *Client) *ends {
	return &ends{client: client, wanted: map[stream.Partition]wanted{}, known: map[stream.Partition]known{}}
}

// Ends returns the ends of partitions, asked for no longer than age ago. It leaves out
// partitions whose end cannot be found out, and returns the error of one of them.
func (c *Client) Ends(ctx context.Context, ids []stream.Partition, age time.Duration, clock Clock) (map[stream.Partition]stream.End, error) {
	return c.ends.of(ctx, ids, age, clock)
}

func (e *ends) of(ctx context.Context, ids []stream.Partition, age time.Duration, c Clock) (map[stream.Partition]stream.End, error) {
	since := time.Now().Add(-age)
	for {
		answers, round := e.look(ids, since, age)
		if round == nil {
			return told(answers, c)
		}
		select {
		case <-round:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// told converts answers to the core's form.
func told(answers map[stream.Partition]known, c Clock) (map[stream.Partition]stream.End, error) {
	out := make(map[stream.Partition]stream.End, len(answers))
	var err error
	for id, k := range answers {
		if k.err != nil {
			err = fmt.Errorf("cannot list offsets of topic %s, partition %d: %w", id.Topic, id.ID, k.err)
			continue
		}
		out[id] = stream.End{Stable: k.stable, High: k.high, Asked: c.At(k.asked)}
	}
	return out, err
}

// look returns the answers about partitions, if none of them was asked for before
// since. Otherwise it returns what to wait for before looking again.
func (e *ends) look(ids []stream.Partition, since time.Time, age time.Duration) (map[stream.Partition]known, <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now, stale := time.Now(), [2]bool{}
	answers := make(map[stream.Partition]known, len(ids))
	for _, id := range ids {
		e.wanted[id] = wanted{now, age}
		answers[id] = e.known[id]
		if e.known[id].asked.Before(since) {
			stale[e.known[id].class()] = true
		}
	}
	var under <-chan struct{}
	for class, round := range []*chan struct{}{&e.healthy, &e.ailing} {
		if !stale[class] {
			continue
		}
		if *round == nil {
			*round = make(chan struct{})
			go e.ask(e.due(now, class), round)
		}
		under = *round
	}
	if under == nil {
		return answers, nil
	}
	return nil, under
}

// class returns 1 if the last request for the partition failed, else 0.
func (k known) class() int {
	if k.err != nil {
		return 1
	}
	return 0
}

// due returns the partitions of a class to ask for: those whose answers will soon be
// too old.
func (e *ends) due(now time.Time, class int) []stream.Partition {
	maps.DeleteFunc(e.wanted, func(_ stream.Partition, w wanted) bool { return now.Sub(w.at) > forgetEnds })
	maps.DeleteFunc(e.known, func(id stream.Partition, _ known) bool { _, ok := e.wanted[id]; return !ok })
	var ids []stream.Partition
	for id, w := range e.wanted {
		if k := e.known[id]; k.class() == class && now.Sub(k.asked) >= w.age/2 {
			ids = append(ids, id)
		}
	}
	return ids
}

// ask asks the brokers, and wakes those that wait by closing round.
func (e *ends) ask(ids []stream.Partition, round *chan struct{}) {
	ctx, cancel := context.WithTimeout(context.Background(), endsLimit)
	defer cancel()
	asked, at := time.Now(), map[stream.Partition]int64{}
	for _, id := range ids {
		at[id] = atEnd
	}
	var stable map[stream.Partition]listed
	var wg sync.WaitGroup
	wg.Go(func() { stable = e.client.offsets(ctx, readCommitted, at) })
	high := e.client.offsets(ctx, readUncommitted, at)
	wg.Wait()
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, id := range ids {
		e.known[id] = known{asked, stable[id].offset, high[id].offset, cmp.Or(stable[id].err, high[id].err)}
	}
	close(*round)
	*round = nil
}
