package reset_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/command/reset"
)

// These tests play the part of an export by hand, so that they need no database.

// exportFrom joins the export's group, and returns after it has committed an offset of a topic.
func (s *stage) exportFrom(topic string) (leave func()) {
	s.T.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Brokers...), kgo.ConsumerGroup(s.Expand(ofExport)), kgo.ConsumeTopics(s.Prefix+topic))
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(client.Close)
	records := client.PollRecords(s.Context(), 1).Records()
	if err := client.CommitRecords(s.Context(), records...); err != nil || len(records) == 0 {
		s.T.Fatal(err, records)
	}
	return client.LeaveGroup
}

// awaitNoMembers waits until a reset is no longer refused.
func (s *stage) awaitNoMembers(spec string) {
	s.T.Helper()
	testcluster.Eventually(s.T, func() bool { return s.find(spec, func(*reset.List) error { return nil }) == nil })
}

// The spec has no export any more, which does not matter.
func TestEndToEndResetDeletesGroupOfExport(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	leave := s.exportFrom("out")
	s.refuses(spec, "pipeline p is running: consumer group group.p.export has a member")
	leave()
	s.awaitNoMembers(spec)
	for _, item := range s.list(spec).Items {
		if len(item.Readers) > 0 {
			t.Errorf("the export is listed as another consumer of %s: %q", item.Name, item.Readers)
		}
	}
	s.reset(spec).has("export group group.p.export: delete").cleansUp("once had an export.* in place of TABLE:",
		`DELETE FROM "TABLE" WHERE aggrun_sink = 'out';`, `DELETE FROM "aggrun_offsets" WHERE table_name = 'TABLE' AND sink = 'out';`)
	s.leftAre("m")
}

func TestEndToEndResetKeepsConsumerThatIsNamedLikeExport(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	leave := s.exportFrom("m")
	leave()
	s.awaitNoMembers(spec)
	s.reset(spec).keeps("group.p.export", "the pipeline has no export, and does not write m").cleansUp("")
	s.leftAre("group.p.export m")
}

// A pipeline may be called export, and a --group may contain dots.
func TestResetTellsExportFromPipelineOfThatName(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	first := s.meters("sink: MY-out")
	s.runAll(first)
	const named = "pipelines:\n  export: {window: 10s, operations: max, sink: MY-next, on_error: skip, source: {format: json, topics: "

	sameGroup := s.inGroup(ofWorkers)
	beside := s.Spec(named + "MY-m}}")
	sameGroup.runAll(beside)
	s.reset(first).deletes(3)
	s.leftAre("group.p.export m next")
	sameGroup.reset(beside).deletes(2)

	// The export of the first stage reads the same topic as the second stage, but is not that stage under another --group.
	s.runAll(first)
	second := s.Spec(named + "MY-out}}")
	s.runAll(second)
	s.exportFrom("out")
	s.reset(second).has("next: delete")
}

func TestEndToEndResetHasStatementsForExportedRows(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const sinks = `sink: "MY-out-{size}-{topic}", rollups: [10s]`
	s.runAll(s.meters(sinks))
	exported := s.exportedMeters(sinks + `, export: "x.{size}_{topic}"`)
	const note = "in database main:$"
	statements := []string{
		`DELETE FROM "x"."10s_m" WHERE aggrun_sink = 'out-10s-m';`,
		`DELETE FROM "x"."aggrun_offsets" WHERE table_name = '10s_m' AND sink = 'out-10s-m';`,
		`DELETE FROM "x"."1s_m" WHERE aggrun_sink = 'out-1s-m';`,
		`DELETE FROM "x"."aggrun_offsets" WHERE table_name = '1s_m' AND sink = 'out-1s-m';`,
	}
	s.inGroup("MY-forgotten").reset(exported).has("keep: the pipeline has also run with --group").cleansUp("").deletes(0)
	s.reset(exported).cleansUp(note, statements...).keepsNothing()
	s.reset(exported).cleansUp(note, statements...).deletes(0)
}
