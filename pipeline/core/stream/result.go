package stream

import (
	"math"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/functions"
)

// Result is one group of one window of one shard, ready to be encoded.
type Result struct {
	Sink       string // the sink topic
	Key        string // the record key: the group as JSON, else the name of the source topic, or of the pipeline if topics share the sink
	Shard      string // under shard: partition, the ShardName of the source partition; otherwise ""
	Start, End int64  // ns since the epoch, half open; of a session, the times of its first and its last record
	After      int64  // how long after End the window closes: the pause that ends a session
	Count      int64  // records
	// Group is the group's values, in the order of group_by.
	Group []GroupValue
	// Fields are the operations, by source, field by field in the order of Output.Sources:
	// Fields[s][field*len(operations)+operation]. Fields that joined later may be absent, and have
	// no values. NaN means no value.
	Fields [][]float64
	// Arrays has the operations of the fields that are selected with [:], ordered by their places in Fields. It lacks
	// those that are null, because no record had an element.
	Arrays []ArrayResult
	// Aggregates are in the order of Output.Aggregates, so with top.rank, the rank is the last. NaN means no value.
	Aggregates []float64
	// Strings are the aggregates that are strings, in the same order; nil for the others. It is nil
	// if none is a string.
	Strings [][]byte
	// Lists are the aggregates that are lists, in the same order. It is nil if the plan has none.
	Lists []List
	// Rounded says that an aggregate or a function of series read a value so large that it may be a rounded integer of 64 bits.
	Rounded bool
	// Warnings says why the result may not be exact. All results of one window of a shard have the same ones, apart
	// from OfSingleResults, which a result gets together with its values.
	Warnings Warnings
	// Rewrite says how the result relates to those that its sink has already.
	Rewrite Rewrite
	// Status and Digest are set only if Sink is an updates topic. Results with the same digest have the same
	// window, key, names, values and warnings, whichever process has computed them.
	Status Status
	Digest uint64
}

// ShardName returns how results name a partition that is a shard of its own, such as "orders/3". It is stored in
// their headers.
func (p Partition) ShardName() string { return p.Topic + "/" + strconv.Itoa(int(p.ID)) }

// Closes is the closed-through from which on the result is written. Results are written in this order.
func (r *Result) Closes() int64 { return r.End + r.After }

// Aggregate gives an aggregate: a string, or else a number, which is NaN if there is no value.
func (r *Result) Aggregate(i int) (number float64, text []byte) {
	switch {
	case i < len(r.Strings) && r.Strings[i] != nil:
		return math.NaN(), r.Strings[i]
	case i < len(r.Aggregates):
		return r.Aggregates[i], nil
	}
	return math.NaN(), nil
}

// Clone gives a result with memory of its own, for a client that keeps results beyond their
// commit.
func (r Result) Clone() Result {
	r.Fields, r.Aggregates = slices.Clone(r.Fields), slices.Clone(r.Aggregates)
	for i := range r.Fields {
		r.Fields[i] = slices.Clone(r.Fields[i])
	}
	r.Arrays = slices.Clone(r.Arrays)
	for i := range r.Arrays {
		r.Arrays[i].Values = slices.Clone(r.Arrays[i].Values)
	}
	r.Strings = slices.Clone(r.Strings)
	for i := range r.Strings {
		r.Strings[i] = slices.Clone(r.Strings[i])
	}
	r.Lists = slices.Clone(r.Lists) // Their items are never reused or changed.
	return r
}

// DeadLetter is a record that is set aside. The transaction that commits its offset writes it.
type DeadLetter struct {
	Partition Partition
	Offset    int64
	Reason    string
	Record    any  // the original, as the Batch gave it
	Late      bool // the record came too late, and nothing else is wrong with it
}

// LetterLimit says how many bytes the dead letters of a worker may hold until their commit is urgent. The zero value has no
// limit.
type LetterLimit struct {
	Bytes  int64
	SizeOf func(DeadLetter) int64
}

// Output describes the records of one sink. They hold, in this order:
//
//	time, window_size, count, the group's values, window_start and window_end if Timestamps is set,
//	of each source the operations of each of its fields, the aggregates, the rank
//
// It grows with the fields that writer schemas bring, and with the types of group values.
type Output struct {
	Group      []GroupField
	Sources    [][]Field // by source
	Operations []functions.Function
	Naming     Naming      // of the operations
	Aggregates []Aggregate // those of the spec, and then the field of top.rank
	Formerly   []string    // names of the record in the registered schema, which the next one keeps as aliases
	Twins      []Twins

	TimeIsStart bool // time is the start of the window, and not its middle
	TimeIsEnd   bool // time is the end of the window, and not its middle

	// Timestamps says that the records have the bounds of their windows as timestamps. The aggregates of the same names
	// that sessions have are then left out.
	Timestamps bool
	// Types has the types of sink.types and of the rank, by name. They replace those that Group and Aggregates have.
	Types map[string]KeyType
}

// Twins are two fields of a source whose names differ only in signs, such as 1e+06 and 1e-06, so that their
// results would have one name. Plus and Minus are indexes in Output.Sources[Source], where Minus has a longer name.
type Twins struct{ Source, Plus, Minus int }

// GroupField is one value that records are grouped by.
type GroupField struct {
	Name        string    // in the output record
	Types       []KeyType // the types that its fields can have, each once; none before a schema has shown one
	Entries     bool      // it has all entries of an object; Types are then those of the entries
	Doc         string
	Units       string
	Description string
}

// Aggregate is a named expression over aggregate functions.
type Aggregate struct {
	Name  string
	Text  string // as the user wrote it
	Units string // if it follows from that of the fields, else ""
	// Strings and Numbers say which types its values are known to have. Without Strings, they are
	// numbers.
	Strings, Numbers bool
	// List says that its value is a list. Strings and Numbers are then about the items.
	List bool
}

// IsDifference reports whether a kind of accumulator computes its results from the differences between samples.
func IsDifference(k functions.Kind) bool { return k == functions.Counter || k == functions.Gauge }
