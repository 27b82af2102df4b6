package reset

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// This file tests the rules that need no broker. The package comment and `aggrun help reset` have them.

func planOf(t *testing.T, source, settings string) *planner.Plan {
	t.Helper()
	return testkit.Parsed(t, "databases: {main: {postgres: {env: DATABASE}}}\n"+
		fmt.Sprintf("pipelines: {p: {source: {format: json, %s}, window: 1h, operations: mean, %s}}", source, settings))
}

func listOf(plan *planner.Plan, items ...*Item) *List {
	for _, item := range items {
		item.Plan = plan
	}
	plans := []*planner.Plan{plan}
	return &List{Items: items, request: request{Plans: plans, All: plans, Prefix: "g"}, commits: map[string]cluster.Commits{}}
}

func hour(h int) int64 { return time.Date(2025, 12, 1, h, 0, 0, 0, time.UTC).UnixNano() }

// twelveHours returns a sink whose windows end from 01:00 to 12:00.
func twelveHours(lost loss, otherBasisThrough int64) *Item {
	return &Item{Kind: Sink, Name: "out", Records: 12, seen: contents{oldest: hour(1), newest: hour(12)}, loss: lost, otherBasisThrough: otherBasisThrough}
}

func TestWarnings(t *testing.T) {
	f := func(item *Item, want ...string) {
		t.Helper()
		if got := listOf(nil, item).Warnings(); !slices.EqualFunc(got, want, strings.HasPrefix) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	through := func(h int) loss { return loss{why: "of retention", through: hour(h)} }
	const some = "the results in out whose windows end from 2025-12-01T01:00:00Z to 2025-12-01T%02d:00:00Z cannot be recomputed, because of retention"
	const otherBasis = "the results in out whose windows end by 2025-12-01T%02d:00:00Z were computed from other topics or with other settings"
	f(twelveHours(loss{through: everything}, stream.None))
	f(twelveHours(through(0), stream.None))
	f(twelveHours(through(1), stream.None), fmt.Sprintf(some, 1))
	f(twelveHours(through(11), stream.None), fmt.Sprintf(some, 11))
	f(twelveHours(through(12), stream.None), "none of the results in out can be recomputed, because of retention")
	f(twelveHours(loss{}, hour(0)))
	f(twelveHours(loss{}, hour(1)), fmt.Sprintf(otherBasis, 1))
	f(twelveHours(through(5), hour(5)), fmt.Sprintf(some, 5))
	f(twelveHours(through(5), hour(6)), fmt.Sprintf(some, 5), fmt.Sprintf(otherBasis, 6))
	f(twelveHours(loss{unknown: io.EOF}, hour(6)), "could not determine whether the records in out can be recreated: EOF")
	f(&Item{Kind: Sink, Name: "empty"})
	f(&Item{Kind: Sink, Name: "out", Kept: "it is shared", loss: loss{unknown: io.EOF}})
	f(&Item{Kind: DeadLetters, Name: "letters", Records: 1})
	f(&Item{Kind: DeadLetters, Name: "letters", Records: 1, loss: through(0)}, "some dead letters in letters cannot be recreated, because of retention")
}

func TestLossOfALaterStage(t *testing.T) {
	plan := planOf(t, "topics: out", "sink: next")
	f := func(own loss, earlierThrough int64, want loss) {
		t.Helper()
		later := &Item{Plan: plan, Kind: Sink, Name: "next", loss: own}
		later.inheritLoss(twelveHours(loss{why: "of retention", through: earlierThrough}, stream.None))
		if later.loss != want {
			t.Errorf("got %+v, want %+v", later.loss, want)
		}
	}
	const inherited = "they come from results in out that are lost too"
	own := loss{why: "its own", through: hour(5)}
	f(loss{}, hour(5), loss{why: inherited, through: hour(5)})
	f(loss{}, hour(5)+1, loss{why: inherited, through: hour(6)})
	f(loss{}, everything, loss{why: inherited, through: hour(12)})
	f(own, hour(5), own)
	f(own, hour(6), loss{why: inherited, through: hour(6)})
}

func TestNotes(t *testing.T) {
	plan := planOf(t, "topics: in", "sink: out")
	f := func(items []*Item, want ...string) {
		t.Helper()
		if got := listOf(plan, items...).Notes(); !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	const topicByHand = "a kept topic, delete it with: kafka-topics.sh --bootstrap-server BROKER --delete --topic NAME"
	f([]*Item{{Kind: Group}, {Kind: State}})
	f([]*Item{{Kind: Sink, Readers: []string{"b", "a"}}, {Kind: Updates, Readers: []string{"a"}}}, "These consumer groups have offsets in them: a, b")
	f([]*Item{{Kind: Subject}}, "use --keep-subjects")
	f([]*Item{{Kind: Subject, Kept: "why"}}, "a kept subject, delete it with: curl -X DELETE REGISTRY_URL/subjects/NAME")
	f([]*Item{{Kind: ExportGroup, Kept: "why"}}, "a kept group, delete it with: kafka-consumer-groups.sh --bootstrap-server BROKER --delete --group NAME")
	f([]*Item{{Kind: Sink, Name: "out", Kept: "why"}}, topicByHand)
	f([]*Item{{Kind: Sink, Name: "out", Kept: "why", seen: contents{named: true}}}, "the results in out are kept", topicByHand)
	f([]*Item{{Kind: Sink, Name: "copy", Kept: "why", seen: contents{named: true}}}, topicByHand)
}

func TestEmptyTopics(t *testing.T) {
	timestamps := map[string]string{cluster.TimestampType: "CreateTime"}
	ofAggrun := cluster.Settings{Value: timestamps}
	f := func(kind Kind, ranWith bool, settings cluster.Settings, want string) {
		t.Helper()
		item := &Item{Kind: kind}
		checkEmpty(item, ranWith, settings)
		if !strings.Contains(item.Kept, want) || (item.Kept == "") != (want == "") || !item.empty {
			t.Errorf("got %+v, want the reason %q", item, want)
		}
	}
	f(Sink, true, ofAggrun, "")
	f(Updates, true, ofAggrun, "")
	f(DeadLetters, true, ofAggrun, "may use the same dead_letter_topic")
	f(Sink, false, ofAggrun, "no evidence that the pipeline has run with it")
	f(Sink, true, cluster.Settings{Err: io.EOF}, "its settings could not be read to check who created it: EOF")
	f(Sink, true, cluster.Settings{}, "does not set message.timestamp.type")
	f(Sink, true, cluster.Settings{Value: timestamps, Default: timestamps}, "does not set message.timestamp.type")
}

func TestOriginalsAndCopies(t *testing.T) {
	byPattern := planOf(t, "topics: 'm*'", "sink: '{topic}-out'")
	grouped := contents{key: `["a"]`}
	source := []string{"m"}
	hasRead := func(topic string) map[string][]checkpoint.Checkpoint {
		return map[string][]checkpoint.Checkpoint{topic: {{}}}
	}
	for name, c := range map[string]struct {
		item    Item
		sources []string
		read    map[string][]checkpoint.Checkpoint
		want    bool
	}{
		"brokers know the producer":   {Item{seen: contents{here: true}}, nil, nil, true},
		"dead letters":                {Item{Kind: DeadLetters}, nil, nil, true},
		"the only sink":               {Item{Plan: planOf(t, "topics: 'm*'", "sink: m-out")}, nil, nil, true},
		"the spec names the source":   {Item{Plan: planOf(t, "topics: [m, n]", "sink: '{topic}-out'")}, source, hasRead("n"), true},
		"the source was read":         {Item{seen: grouped}, source, hasRead("m"), true},
		"only another topic was read": {Item{seen: grouped}, source, hasRead("mx"), false},
		"the key names the source":    {Item{seen: contents{key: "m"}}, nil, hasRead("mx"), true},
		"the key names another topic": {Item{seen: contents{key: "mx"}}, source, nil, false},
		"the offsets have expired":    {Item{seen: grouped}, source, nil, true},
		"the source is gone too":      {Item{seen: grouped}, nil, nil, false},
	} {
		c.item.Name = "m-out"
		c.item.Plan = cmp.Or(c.item.Plan, byPattern)
		if got := isOriginal(&c.item, c.sources, c.read); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestTransactionalIDs(t *testing.T) {
	plan := planOf(t, "topics: in", "sink: out")
	for id, want := range map[string]struct{ ofPipeline, ofGroup bool }{
		"g.p.worker": {true, true}, "g-backfill-p.1": {true, true}, "other.p.worker": {true, false}, "xg.p.worker": {true, false},
		"g.pp.worker": {}, "g-backfill-pp.1": {}, "mm2": {},
	} {
		if isOfPipeline(id, "p") != want.ofPipeline || listOf(plan).isOwnProducer(plan, id) != want.ofGroup {
			t.Errorf("%s: want %+v", id, want)
		}
	}
}

// None of these groups has a checkpoint.
func TestGroupsWithoutCheckpoints(t *testing.T) {
	plain := planOf(t, "topics: in", "sink: out")
	exporting := planOf(t, "topics: in", "sink: out, export: usage")
	var noProof Item
	ofWorker := Item{Records: 1, seen: contents{byWorker: true}}
	ofBackfill := Item{Records: 1}
	mirrored := Item{Records: 1, Kept: "it is a copy", seen: contents{byWorker: true}}
	shared := Item{Kept: "it is shared", seen: contents{byWorker: true, here: true}}
	f := func(plan *planner.Plan, sink Item, group, topics, want string) {
		t.Helper()
		sink.Kind = Sink
		item := &Item{Kind: Group, Name: group}
		l := listOf(plan, &sink, item)
		l.commits[group] = cluster.Commits{}
		for _, topic := range strings.Fields(topics) {
			l.commits[group][stream.Partition{Topic: topic}] = checkpoint.Committed{Offset: 1}
		}
		if group == "g.p.export" {
			l.checkExportGroup(item)
		} else {
			l.checkGroup(item)
		}
		if !strings.Contains(item.Kept, want) || (item.Kept == "") != (want == "") {
			t.Errorf("%s with offsets of %q has the reason %q, want %q", group, topics, item.Kept, want)
		}
	}
	f(plain, noProof, "g.p", "", "it has no offsets, and there is no evidence")
	f(plain, ofBackfill, "g.p", "", "")
	f(plain, ofWorker, "g.p", "in", "")
	f(plain, shared, "g.p", "in", "")
	f(plain, mirrored, "g.p", "in", "its offsets for in have no checkpoint")
	f(plain, ofBackfill, "g.p", "in", "its offsets for in have no checkpoint")
	f(plain, ofWorker, "g-backfill-p", "in", "its offsets for in have no checkpoint")
	f(plain, ofWorker, "g.p", "in orders", "its offsets for orders have no checkpoint")
	f(exporting, noProof, "g.p.export", "out", "no evidence that the pipeline has run")
	f(plain, ofWorker, "g.p.export", "out", "")
	f(plain, ofWorker, "g.p.export", "out former", "does not write former,")
	f(exporting, ofWorker, "g.p.export", "out former", "")
}

func TestTablesOfSinks(t *testing.T) {
	f := func(source, settings, sink, want string) {
		t.Helper()
		plan := planOf(t, source, settings)
		l := listOf(plan)
		l.topics = kadm.TopicDetails{"m-a": {Topic: "m-a"}}
		if got := l.tableOf(plan, sink).String(); got != want {
			t.Errorf("%s has the table %s, want %s", sink, got, want)
		}
	}
	f("topics: 'm*'", "sink: out", "out", "TABLE")
	f("topics: 'm*'", "sink: out, export: x.usage", "out", "x.usage")
	f("topics: 'm*'", "sink: 'of-{topic}-out', export: '{topic}_usage'", "of-mgone-out", "mgone_usage")
	f("regex: 'm-(.*)'", "sink: 'out-{1}-{topic}', export: '{topic}_usage'", "out-a-m-a", "m-a_usage")
}

func TestSinksWhoseRowsAreDeleted(t *testing.T) {
	plan := planOf(t, "topics: [deleted, denied, gone, kept]", "sink: '{topic}-out', updates: 5s")
	l := listOf(plan, &Item{Kind: Sink, Name: "deleted-out"}, &Item{Kind: Updates, Name: "deleted-out-updates"},
		&Item{Kind: Sink, Name: "denied-out", Kept: "why"}, &Item{Kind: Sink, Name: "kept-out", Kept: "why"})
	l.topics = kadm.TopicDetails{"deleted-out": {Topic: "deleted-out"}, "kept-out": {Topic: "kept-out"}}
	if got, want := l.emptiedSinks(plan), []string{"deleted-out", "gone-out"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestContentsOfDeadLetters(t *testing.T) {
	seen := contents{originals: map[stream.Partition]int64{}}
	for _, offset := range []string{"7", "3", "5"} {
		seen.add(DeadLetters, &kgo.Record{Headers: []kgo.RecordHeader{
			{Key: records.HeaderPipeline, Value: []byte("p")}, {Key: "aggrun-topic", Value: []byte("in")},
			{Key: "aggrun-partition", Value: []byte("2")}, {Key: "aggrun-offset", Value: []byte(offset)},
		}})
	}
	if want := map[stream.Partition]int64{{Topic: "in", ID: 2}: 3}; !maps.Equal(seen.originals, want) {
		t.Errorf("the earliest originals are %v, want %v", seen.originals, want)
	}
}

// What one pipeline has written proves nothing about another that is reset with it.
func TestItemsOfTwoPipelines(t *testing.T) {
	p := planOf(t, "topics: in", "sink: out")
	q := testkit.Parsed(t, "pipelines: {q: {source: {topics: in, format: json}, window: 1h, operations: mean, sink: next}}")
	l := listOf(p, &Item{Kind: Sink, Name: "out", Records: 1, seen: contents{byWorker: true}}, &Item{Kind: ExportGroup})
	l.request.Plans = []*planner.Plan{p, q}
	l.commits["g.q"] = cluster.Commits{{Topic: "in"}: {Offset: 1}}
	if own, _ := l.splitOffsets(q, "g.q"); l.hasRun(q) || len(own) > 0 {
		t.Errorf("the second pipeline is taken to have run, and to own the offsets of %q", own)
	}
	if got := l.emptiedSinks(q); !slices.Equal(got, []string{"next"}) {
		t.Errorf("the second pipeline has the sinks %q", got)
	}
	if got := l.Cleanups(); len(got) != 1 || !strings.HasPrefix(got[0].Note, "pipeline p once had an export") {
		t.Errorf("got %+v, want statements only for the first pipeline", got)
	}
}

// A subject outlives its topic, but stays if another pipeline has the same sink.
func TestSinksThatAreGone(t *testing.T) {
	plan := planOf(t, "topics: [gone, listed, shared]", "sink: '{topic}-out'")
	l := listOf(plan, &Item{Kind: Sink, Name: "listed-out"})
	l.request.All = append(l.request.All, planOf(t, "topics: other", "sink: shared-out"))
	if got := namesOf(l.goneOutputs(plan)); !slices.Equal(got, []string{"gone-out"}) {
		t.Errorf("got %q", got)
	}
}

func TestResultsOfBackfills(t *testing.T) {
	var seen contents
	seen.add(Sink, &kgo.Record{Headers: []kgo.RecordHeader{{Key: records.HeaderBackfill, Value: []byte("mark")}}})
	if seen.byWorker {
		t.Error("the result of a backfill is taken for that of a worker")
	}
}
