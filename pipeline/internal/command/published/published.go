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

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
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

	partitionCounts cluster.PartitionCounts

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

// places is like Versions, for records that are in the spool.
type places struct{ inSink, inUpdates Place }

// identity is what the versions of a result have in common.
type identity struct {
	stream.ResultID
	shard   string // only if keys decide the shards, because both shards of a key that has moved write a result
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

func (all *Results) compact(id identity) resultID {
	if !planner.Open(all.Plan).ShardsByKey() {
		id.shard = ""
	}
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
		sinkOf:      map[string]string{},
		places:      map[resultID]places{},
		isFormer:    map[string]bool{},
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

// Take returns the stored versions of a computed result, and forgets them.
func (all *Results) Take(r *stream.Result) (Versions, error) {
	var found places
	writers := []string{"", formerWriter}
	if len(all.isFormer) == 0 {
		writers = writers[:1]
	}
	for _, foreign := range writers {
		// Releases before 0.5.0 do not name the shard.
		for _, shard := range slices.Compact([]string{r.Shard, ""}) {
			id := all.compact(identity{ResultID: stream.IDOf(r), shard: shard, foreign: foreign})
			found = cmp.Or(found, all.places[id])
			delete(all.places, id)
		}
	}
	return all.versionsAt(found)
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
		v, err := all.versionsAt(all.places[id])
		if err != nil {
			return err
		}
		if err := use(v); err != nil {
			return err
		}
	}
	return nil
}

func (all *Results) versionsAt(at places) (v Versions, err error) {
	if v.InSink, err = all.load(at.inSink); err != nil {
		return v, err
	}
	if v.InUpdates, err = all.load(at.inUpdates); err != nil {
		return v, err
	}
	if r := cmp.Or(v.InSink, v.InUpdates); r != nil {
		v.Sink = all.sinkOf[r.Topic]
		v.IsOurs = cluster.WriterOf(r) == all.Plan.Spec.Identity()
		if all.isFormer[cluster.WriterOf(r)] {
			own, hasBegun := all.activity[sinkWriter{v.Sink, all.Plan.Spec.Identity()}]
			hasStopped := all.activity[sinkWriter{v.Sink, cluster.WriterOf(r)}].To < own.To
			v.IsInherited = !hasBegun || hasStopped && cluster.ResultIDOf(r).Closes < own.From
		}
	}
	return v, nil
}

func (all *Results) store(r *kgo.Record) (Place, error) {
	it := &all.item
	*it = (*it)[:0]
	it.PutInt(all.indexOf(r.Topic))
	it.PutInt(int64(r.Partition))
	it.PutInt(r.Offset)
	it.PutBytes(r.Key)
	it.PutBytes(r.Value)
	it.PutInt(int64(len(r.Headers)))
	for _, h := range r.Headers {
		it.PutInt(all.indexOf(h.Key))
		it.PutBytes(h.Value)
	}
	return all.spool.Add(*it)
}

func (all *Results) indexOf(name string) int64 {
	i, isKnown := all.nameIndex[name]
	if !isKnown {
		i = int64(len(all.names))
		all.names = append(all.names, strings.Clone(name))
		all.nameIndex[all.names[i]] = i
	}
	return i
}

// load returns a stored record without its timestamp, or nil for the place 0.
func (all *Results) load(at Place) (*kgo.Record, error) {
	if at == 0 {
		return nil, nil
	}
	stored, err := all.spool.Get(at)
	if err != nil {
		return nil, err
	}
	it := Item(stored)
	r := &kgo.Record{}
	r.Topic = all.names[it.TakeInt()]
	r.Partition = int32(it.TakeInt())
	r.Offset = it.TakeInt()
	r.Key = it.TakeBytes()
	r.Value = it.TakeBytes()
	r.Headers = make([]kgo.RecordHeader, it.TakeInt())
	for i := range r.Headers {
		r.Headers[i].Key = all.names[it.TakeInt()]
		r.Headers[i].Value = it.TakeBytes()
	}
	return r, nil
}
