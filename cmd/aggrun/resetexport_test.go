package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/embedded/testcluster"
)

// These tests play the part of an export by hand, so that they need no database.

// exportGroup is the group of the export of the pipeline MY-p.
func (s *stage) exportGroup() string { return s.groupName("group.p") + ".export" }

// exportFrom joins the export's group, and returns after it has committed an offset of a topic.
func (s *stage) exportFrom(topic string) (leave func()) {
	s.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Brokers...), kgo.ConsumerGroup(s.exportGroup()), kgo.ConsumeTopics(s.Prefix+topic))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(client.Close)
	records := client.PollRecords(s.context(), 1).Records()
	if err := client.CommitRecords(s.context(), records...); err != nil || len(records) == 0 {
		s.t.Fatal(err, records)
	}
	return client.LeaveGroup
}

// The spec has no export any more, which does not matter.
func TestEndToEndResetDeletesGroupOfExport(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	leave := s.exportFrom("out")
	s.resets(1, "pipeline p is running: consumer group group.p.export has a member", spec)
	leave()
	testcluster.Eventually(t, func() bool { return s.run("reset", "-f", spec).code == 0 })
	if o := s.must("reset", "-f", spec); strings.Contains(o.stdout, "read by") {
		t.Errorf("the export is listed as another consumer:\n%s", o.stdout)
	}
	s.resets(0, `export group +group.p.export +delete(?s:.*)DELETE FROM "TABLE" WHERE aggrun_sink = 'out';`, spec)
	s.leftAre("m")
}

func TestEndToEndResetKeepsConsumerThatIsNamedLikeExport(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	leave := s.exportFrom("m")
	leave()
	testcluster.Eventually(t, func() bool { return s.run("reset", "-f", spec).code == 0 })
	s.resets(0, "group.p.export +keep: the pipeline has no export, and does not write m", spec)
	s.leftAre("group.p.export m")
}

// A pipeline may be called export, and a --group may contain dots.
func TestResetTellsExportFromPipelineOfThatName(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	first := s.meters("sink: MY-out")
	s.runAll(first)
	const named = "pipelines:\n  export: {window: 10s, operations: max, sink: MY-next, on_error: skip, source: {format: json, topics: "

	sameGroup := []string{"--group", s.groupName("group.p")}
	beside := s.spec(named + "MY-m}}")
	s.runAll(beside, sameGroup...)
	s.resets(0, "deleted 3 items", first)
	s.leftAre("group.p.export m next")
	s.resets(0, "deleted 2 items", beside, sameGroup...)

	// The export of the first stage reads the same topic as the second stage, but is not that stage under another --group.
	s.runAll(first)
	second := s.spec(named + "MY-out}}")
	s.runAll(second)
	s.exportFrom("out")
	s.resets(0, "next +delete", second)
}

func TestEndToEndResetPrintsStatementsForExportedRows(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const sinks = `sink: "MY-out-{size}-{topic}", rollups: [10s]`
	s.runAll(s.meters(sinks))
	exported := s.exportedMeters(sinks + `, export: "x.{size}_{topic}"`)
	const statements = `in database main:
    DELETE FROM "x"."10s_m" WHERE aggrun_sink = 'out-10s-m';
    DELETE FROM "x"."aggrun_offsets" WHERE table_name = '10s_m' AND sink = 'out-10s-m';
    DELETE FROM "x"."1s_m" WHERE aggrun_sink = 'out-1s-m';
    DELETE FROM "x"."aggrun_offsets" WHERE table_name = '1s_m' AND sink = 'out-1s-m';
`
	s.resets(0, "keep: the pipeline has also run with --group(?s:.*)NAME\nnothing to delete", exported, "--group", s.Prefix+"forgotten")
	s.resets(0, statements+"deleted", exported)
	s.resets(0, statements+"nothing to delete", exported)
}
