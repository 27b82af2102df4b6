package trial

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/engine"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file plays the broker for a worker that runs as under --until-end --close-open.

// client gives a worker its partitions with the first poll, and all batches once it has asked for
// all partitions. Every commit succeeds.
type client struct {
	now     int64
	events  []engine.Event
	paused  int // partitions that the worker has not asked for yet
	batches []stream.Batch
	take    func(*engine.Commit)
	idle    int // polls since the last commit
}

// mostIdle is the number of polls after which a worker that commits nothing is given up.
const mostIdle = 10

// drive runs a worker until it has committed all batches and their results.
func drive(plan *planner.Plan, now int64, batches []stream.Batch, take func(*engine.Commit)) (*engine.Worker, error) {
	synced, assigned := assignment(plan, now, batches)
	c := &client{now: now, events: []engine.Event{synced, assigned}, paused: len(synced.Owned), batches: batches, take: take}
	worker := engine.NewWorker(plan, c, true)
	for !worker.Finished() {
		if err := worker.Step(); err != nil {
			return nil, err
		}
	}
	return worker, nil
}

// Poll implements engine.Client.
func (c *client) Poll(r engine.Request) (engine.Fetch, error) {
	if c.idle++; c.idle > mostIdle {
		return engine.Fetch{}, errors.New("the trial of recent records does not end")
	}
	f := engine.Fetch{Now: c.now, Events: c.events}
	c.events = nil
	if c.paused -= len(r.Resume); c.paused <= 0 {
		f.Batches, c.batches = c.batches, nil
	}
	return f, nil
}

// Commit implements engine.Client.
func (c *client) Commit(commit *engine.Commit) (bool, error) {
	c.idle = 0
	c.take(commit)
	return true, nil
}

// assignment gives a worker the partitions of the batches. A shard must be whole, so it also gets
// those with lower numbers, which are empty.
func assignment(plan *planner.Plan, now int64, batches []stream.Batch) (engine.Synced, engine.Assigned) {
	synced, ends := engine.Synced{Counts: map[string]int32{}}, map[stream.Partition]int64{}
	for _, b := range batches {
		for id := synced.Counts[b.Partition.Topic]; id <= b.Partition.ID; id++ {
			synced.Owned = append(synced.Owned, stream.Partition{Topic: b.Partition.Topic, ID: id})
			synced.Counts[b.Partition.Topic] = id + 1
		}
		ends[b.Partition] = b.Next
		for _, at := range b.Times {
			now = max(now, at) // the engine leaves windows open that are ahead of the ends
		}
	}
	var assigned engine.Assigned
	for _, id := range synced.Owned {
		assigned.Positions = append(assigned.Positions, checkpoint.Position{
			Partition: id, Stop: ends[id], End: stream.End{Stable: ends[id], High: ends[id], Asked: now}, Incomplete: stream.None,
			Checkpoint: checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Largest: stream.None, Closed: stream.None, Skipped: stream.None, Forgotten: stream.None},
		})
	}
	return synced, assigned
}
