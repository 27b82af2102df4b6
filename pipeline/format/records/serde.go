// Package records converts between Kafka records and the types of the core. It decodes source records into batches of
// columns, and encodes results and dead letters as records. It uses schema registries but no broker, so workers,
// backfills, the checks and the offline commands can all share it.
//
//	records -> Serde.Decode -> a Buffer of batches -> engine -> results -> Serde.Encode -> records
//
// Begin with Serde, which keeps the writer schemas of a plan's sources and derives the schemas of its sinks from them
// (describe.go). Several goroutines can decode at once if each has a Decoder of its own (decode.go).
//
// The formats themselves come from the table in pipeline/format/formats. To decode a record, framing.go finds
// its schema id. Then writers.go provides the decoder for its writer schema, or plain.go provides one for a format
// without schemas, and rows.go fills the columns of the batch. Record keys are decoded in keys.go, and inspect.go reports
// numeric fields that the spec does not aggregate. Fields that stop being numbers are found in changedschemas.go and
// changedvalues.go, and fields that vanish from the records in vanished.go.
package records

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Serde turns source records into columns, and results into records. It uses the
// layouts of their sinks. Discovery, the readers and the worker's goroutine use it.
type Serde struct {
	plan      *planner.Plan
	source    []*registry.Client               // by source of the plan
	files     []func() (*format.Schema, error) // by source: they parse its schema file
	sink      *registry.Client
	empty     []float64                               // the operations of a field without a value
	untyped   []int                                   // aggregates whose types are learnt from results
	Unknown   func()                                  // called when a registry does not know a schema id
	Patience  time.Duration                           // how long a registry may take to know the schema of a record
	partition func(r *kgo.Record, partitions int) int // the producer's partitioner; nil if none is known
	Count     func(topic string) int                  // returns how many partitions a topic has now; 0: not known
	PlainKeys *registry.Client                        // has the schemas of keys in sources of plain JSON; nil: none is given

	// Problems receives what is wrong with the records. By default, the findings are only logged. It must be set before
	// the serde is used.
	Problems reporter

	// LetterLimit is the max.message.bytes of the topic of dead letters; 0: the default. Only the
	// goroutine that makes dead letters may set it.
	LetterLimit int

	inSeconds sync.Map     // the paths of times that were reported to be in seconds, in whichever topic
	numbers   *numbers     // nil: nobody wants to know which are not aggregated
	fields    *fieldWatch  // nil: nobody wants to know which have vanished
	isTrial   bool         // it only examines the last records of topics for LogNumbers
	lookups   lookupBudget // for the earlier versions of writer schemas

	watchers        []*watcher // by source; nil: nobody wants their warnings
	watchesRounding bool       // somebody wants to know of integers that number rounds

	mu      sync.Mutex // guards the rest, and what is known about shards
	byTopic map[string]topicShard
	bySink  map[string]*shard
	kept    []stream.GroupField // window.keep

	declaring sync.Mutex // held by DecodeSpans
	spans     *spanDecoder

	shared   sync.Mutex // held by Decode
	decoding *Decoder   // of Decode
}

// topicShard is a source topic and the shard to which it belongs.
type topicShard struct {
	*shard
	name       string
	source     int
	schemaless format.Schemaless // nil: its records have schemas
	framed     bool              // they name their schemas by ids
	partitions *partitions       // of the topic
	health     *topicHealth
	latest     *format.Schema // at the start; nil if the topic had none
}

// shard is one sink topic. If each partition is a shard of the plan, the shards of one
// sink share it. So do the sinks of rollups, whose results have the same fields.
type shard struct {
	sink             string
	topics           atomic.Int32                // how many source topics it has
	layouts          []*planner.Layout           // by source; nil for those without a topic
	decoders         []map[writerSchema]*decoder // by source
	told             time.Time                   // when a schema that cannot be used was last logged
	rounds           bool                        // it was logged that results round ids
	roundsAggregates bool                        // and that aggregates may
	types            []stream.Aggregate          // what results have shown of the types of aggregates
	encoders         map[string]format.Encoder   // by sink, for everything that the layouts have; none after they have grown
	grown            int                         // how often the layouts have grown

	typedOutput stream.Output // what the results have, if the plan has sink.types
	typing      stream.Typing // that of typedOutput; it is zero after the layouts have grown

	registering sync.Mutex // held while an encoder is made; taken before the serde's lock
}

// grew notes that the layouts have more than the encoder knows.
func (sh *shard) grew() {
	clear(sh.encoders)
	sh.typing = stream.Typing{}
	sh.grown++
}

// New makes the serde of a plan. source has the registry of each source, or nil if it needs none.
func New(plan *planner.Plan, source []*registry.Client, sink *registry.Client, log *slog.Logger) *Serde {
	s := &Serde{
		plan: plan, source: source, sink: sink, Unknown: func() {}, empty: plan.Empty(), partition: partitioner(plan.Spec.Partitioner),
		Problems: logOnly{problems.New(log)},
		byTopic:  map[string]topicShard{}, bySink: map[string]*shard{}, Count: func(string) int { return 0 },
	}
	for _, of := range plan.Spec.Sources {
		s.files = append(s.files, sync.OnceValues(func() (*format.Schema, error) { return formats.Load(of) }))
	}
	s.kept = plan.Kept()
	s.untyped, s.decoding = plan.Untyped(), s.NewDecoder()
	return s
}

// of returns the shard of a source topic.
func (s *Serde) of(topic string) topicShard {
	if sh, ok := s.byTopic[topic]; ok {
		return sh
	}
	sink := s.plan.Sink(topic)
	sh, ok := s.bySink[sink]
	if !ok {
		n := len(s.plan.Spec.Sources)
		sh = &shard{sink: sink, layouts: make([]*planner.Layout, n), decoders: make([]map[writerSchema]*decoder, n), encoders: map[string]format.Encoder{}}
		for _, sink := range s.plan.Outputs(topic) {
			s.bySink[sink] = sh
		}
	}
	source, _ := s.plan.SourceOf(topic)
	if sh.layouts[source] == nil {
		sh.layouts[source], sh.decoders[source] = s.plan.NewLayout(source), map[writerSchema]*decoder{}
		sh.grew()
	}
	of := s.plan.Spec.Sources[source]
	t := topicShard{shard: sh, name: topic, partitions: &partitions{}, source: source, schemaless: formats.Schemaless(of), framed: of.NeedsRegistry()}
	t.health = &topicHealth{}
	sh.topics.Add(1)
	s.byTopic[topic] = t
	return t
}

// look returns the shard of a source topic and its layout, as it is now.
func (s *Serde) look(topic string) (topicShard, planner.Layout) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	return t, *t.layouts[t.source]
}
