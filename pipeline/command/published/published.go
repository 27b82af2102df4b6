// Package published finds what Kafka has of the results of some windows, for the commands audit and explain. Records of
// sinks and updates topics flow in, and the last Versions of each result flow out. It only reads.
//
// Begin with New and Results.Read. Results.Take then finds the counterpart of each computed result, and Results.Rest the
// stored results that have none. The records are in a Spool, so a result takes about 60 bytes of memory whatever its size.
package published

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// Config says which results are wanted.
type Config struct {
	Plan    *planner.Plan // with one window size
	Cluster *cluster.Client
	// Periods has, for each sink, the event times in which the windows close.
	Periods map[string]engine.Gap
	// Judge recognizes the plan's results from other writers, such as the pipeline under a former id. It may be nil.
	Judge preflight.Judge
	// Progress is called with how many offsets have been read.
	Progress func(done, total int64)
}

// Results holds the results that have been read. Only one goroutine may use it.
type Results struct {
	Config
	// Offsets has what has been read of each partition.
	Offsets cluster.Ranges
	// LastOffsets has the offset of the last wanted result in each partition that has one.
	LastOffsets map[stream.Partition]int64

	// FirstCloses has, for each sink that has wanted results, the time at which the first one closes, in ns.
	FirstCloses map[string]int64

	partitionCounts cluster.PartitionCounts
	// hasEarlier has the topics with records of windows before their period, which have not been read.
	hasEarlier map[string]bool

	sinkOf   map[string]string         // for each sink and updates topic
	isFormer map[string]bool           // for each other writer, whether Judge has recognized its last result
	activity map[sinkWriter]engine.Gap // when the first and the last live result of each writer close, in ms
	places   map[resultID]places
	spool    Spool
	item     Item // the memory of the record that is being stored

	// names has the topics and header keys of the stored records, which refer to them by their index in nameIndex.
	names     []string
	nameIndex map[string]int64
}

type sinkWriter struct{ sink, writer string }

// places says where the last versions of a result are in the spool. Each is a list of records, one from each shard.
type places struct{ inSink, inUpdates Place }

// identity is what the versions of a result have in common. The two results of a key that has moved between shards
// have the same one.
type identity struct {
	stream.ResultID
	foreign string // "" for the pipeline's own results, formerWriter, or else the id of another pipeline
}

// formerWriter stands for all other writers of the same kind of results. No pipeline has this id.
const formerWriter = "*"

// resultID is an identity in 16 bytes. Only results that close at the same time can collide.
type resultID struct {
	closesMillis int64
	hash         uint64
}

var idSeed = maphash.MakeSeed()

func (id identity) compact() resultID {
	if id.foreign != "" && !strings.HasPrefix(id.Key, "[") {
		id.Key = "" // Without groups, the key may be the id of the writer.
	}
	return resultID{closesMillis: id.Closes, hash: maphash.Comparable(idSeed, id)}
}

// New returns Results that have read nothing yet. The caller has to close them.
func New(cfg Config) *Results {
	all := &Results{
		Config:      cfg,
		Offsets:     cluster.Ranges{},
		LastOffsets: map[stream.Partition]int64{},
		FirstCloses: map[string]int64{},
		sinkOf:      map[string]string{},
		places:      map[resultID]places{},
		isFormer:    map[string]bool{},
		hasEarlier:  map[string]bool{},
		activity:    map[sinkWriter]engine.Gap{},
		nameIndex:   map[string]int64{},

		partitionCounts: cluster.PartitionCounts{},
	}
	for sink := range cfg.Periods {
		all.sinkOf[sink] = sink
		if updates := cfg.Plan.Spec.Updates; updates.Enabled() {
			all.sinkOf[updates.TopicOf(sink)] = sink
		}
	}
	return all
}

// Close removes the temporary file, if there is one.
func (all *Results) Close() { all.spool.Close() }

// BeginsAfter reports whether a result closes before all that workers have written to its sink.
func (all *Results) BeginsAfter(r *stream.Result) bool {
	hasBegun := func(writer string) bool {
		live, hasWritten := all.activity[sinkWriter{r.Sink, writer}]
		return hasWritten && live.From <= r.ID().Closes
	}
	for writer, isFormer := range all.isFormer {
		if isFormer && hasBegun(writer) {
			return false
		}
	}
	return !all.hasEarlier[r.Sink] && !hasBegun(all.Plan.Spec.Identity())
}

// Take returns the stored versions of a computed result, and forgets them.
func (all *Results) Take(r *stream.Result) (Versions, error) {
	found, err := all.take(identity{ResultID: r.ID()}.compact(), r.Shard)
	if err != nil || len(all.isFormer) == 0 {
		return found, err
	}
	ofFormerWriter, err := all.take(identity{ResultID: r.ID(), foreign: formerWriter}.compact(), r.Shard)
	return cmp.Or(found, ofFormerWriter), err
}

// Rest calls use for each result that has not been taken, in the order in which their windows close.
func (all *Results) Rest(use func(Versions) error) error {
	inOrder := func(a, b resultID) int {
		if a.closesMillis != b.closesMillis {
			return cmp.Compare(a.closesMillis, b.closesMillis)
		}
		return cmp.Compare(all.places[a].inSink, all.places[b].inSink)
	}
	for _, id := range slices.SortedFunc(maps.Keys(all.places), inOrder) {
		for all.places[id] != (places{}) {
			v, err := all.take(id, "")
			if err != nil {
				return err
			}
			if err := use(v); err != nil {
				return err
			}
		}
	}
	return nil
}

// take returns the standing versions with an id that a result of a shard would replace, and forgets them. If there are
// several in a topic, it takes the first.
func (all *Results) take(id resultID, shard string) (v Versions, err error) {
	at := all.places[id]
	delete(all.places, id)
	inSink, err := all.standingAt(at.inSink)
	if err != nil {
		return v, err
	}
	inUpdates, err := all.standingAt(at.inUpdates)
	if err != nil {
		return v, err
	}
	v.InSink, inSink = takeOfShard(inSink, shard)
	if v.InSink != nil {
		shard = cmp.Or(shard, records.ShardOf(v.InSink))
	}
	v.InUpdates, inUpdates = takeOfShard(inUpdates, shard)
	inUpdates = slices.DeleteFunc(inUpdates, func(r *kgo.Record) bool {
		return v.InSink != nil && cluster.SharesShard(records.ShardOf(v.InSink), records.ShardOf(r)) && cluster.IsSinkAhead(v.InSink, r)
	})
	all.describeWriter(&v)
	if len(inSink)+len(inUpdates) == 0 {
		return v, nil
	}
	if at.inSink, err = all.store(inSink); err != nil {
		return v, err
	}
	at.inUpdates, err = all.store(inUpdates)
	all.places[id] = at
	return v, err
}

// takeOfShard removes the first record that shares a shard from a list.
func takeOfShard(list []*kgo.Record, shard string) (taken *kgo.Record, rest []*kgo.Record) {
	for i, r := range list {
		if cluster.SharesShard(records.ShardOf(r), shard) {
			return r, slices.Delete(list, i, i+1)
		}
	}
	return nil, list
}

// standingAt returns those records of a list in the spool that no other supersedes.
func (all *Results) standingAt(at Place) ([]*kgo.Record, error) {
	list, err := all.load(at)
	if len(list) < 2 {
		return list, err
	}
	last := all.versionsOf(list)
	return slices.DeleteFunc(list, func(r *kgo.Record) bool { return last.Supersede(all.versionOf(r)) }), nil
}

func (all *Results) versionOf(r *kgo.Record) cluster.ShardVersion {
	return cluster.ShardVersionOf(r, all.partitionCounts[r.Topic])
}

func (all *Results) versionsOf(list []*kgo.Record) (last cluster.LastVersions) {
	for _, r := range list {
		last = append(last, all.versionOf(r))
	}
	return last
}

// describeWriter sets the fields of v that follow from its records.
func (all *Results) describeWriter(v *Versions) {
	if r := cmp.Or(v.InSink, v.InUpdates); r != nil {
		v.Sink = all.sinkOf[r.Topic]
		v.IsOurs = cluster.WriterOf(r) == all.Plan.Spec.Identity()
		if all.isFormer[cluster.WriterOf(r)] {
			own, hasBegun := all.activity[sinkWriter{v.Sink, all.Plan.Spec.Identity()}]
			hasStopped := all.activity[sinkWriter{v.Sink, cluster.WriterOf(r)}].To < own.To
			v.IsInherited = !hasBegun || hasStopped && cluster.ResultIDOf(r).Closes < own.From
		}
	}
}
