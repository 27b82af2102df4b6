package backfill_test

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file has what the tests of repairs share. They judge a topic by the table that a database would have after
// upserting its records.

func resumeFromSink(c *kafka.Config) { c.FromSink = true }

// purge removes all records from the first partition of a topic.
func purge(w *world.World, topic string) {
	w.DeleteBefore(topic, w.End(stream.Partition{Topic: topic}))
}

func deleteTopic(w *world.World, topic string) {
	w.T.Helper()
	if _, err := kadm.NewClient(w.Client).DeleteTopic(w.T.Context(), topic); err != nil {
		w.T.Fatal(err)
	}
	w.Client.PurgeTopicsFromClient(topic)
}

// loseOffsets deletes the consumer group of the pipeline p.
func loseOffsets(w *world.World) {
	w.T.Helper()
	if _, err := kadm.NewClient(w.Client).DeleteGroup(w.T.Context(), "g.p"); err != nil {
		w.T.Fatal(err)
	}
}

// beforeUpdates returns a Config.Between that calls do before each commit with records for an updates topic.
func beforeUpdates(do func()) func(engine.Client) engine.Client {
	return func(c engine.Client) engine.Client { return interrupted{c, do} }
}

type interrupted struct {
	engine.Client
	do func()
}

func (c interrupted) Commit(commit *engine.Commit) (bool, error) {
	if len(commit.Updates) > 0 {
		c.do()
	}
	return c.Client.Commit(commit)
}
