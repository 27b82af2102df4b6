// Package stream defines the data types that the packages of the core exchange with each other and with the code around
// them. Records enter the core as a Batch, which holds the rows of one Partition as columns, and is the type to read
// first. What leaves the core is a Result for each window and group, or a DeadLetter for a bad or late record. Column
// and Field describe what is read from records, Output describes what results contain, and Stop is the error that stops
// a pipeline.
//
// Windows computes the boundaries of windows and panes in event time (window.go). It is in this package because all the
// others have to agree on those boundaries.
package stream

import (
	"cmp"
	"math"
)

// None marks a time or an offset that is not known.
const None = math.MinInt64

// Partition names one partition of a source topic.
type Partition struct {
	Topic string
	ID    int32
}

// Compare orders partitions by topic, then number: the order in which
// accumulators are merged.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.ID, q.ID))
}

// Batch is a run of records of one partition, in offset order, as columns: row i of every column
// is one decoded record. Records that could not be decoded are in Bad. Control records, and
// records that were aborted or compacted, are nowhere. They count for Next only.
//
// The memory of a batch belongs to the client, which may fill it again with the next poll. Only
// Fields, Quoted and the originals of dead letters are kept for longer.
type Batch struct {
	Partition Partition
	Offsets   []int64     // offset of each row
	Times     []int64     // event time, ns since the epoch
	Schemas   []int32     // writer schema id
	Bad       []BadRecord // in offset order
	Next      int64       // the offset after the last record read
	Epoch     int32       // leader epoch of the last record
	Several   bool        // some records hold several objects; the rows of a record have one offset
	End       End         // where the partition ended when this was fetched; zero: after the batch
	Numbers   [][]float64 // [slot][row]: the columns of numbers; NaN is missing
	Texts     [][][]byte  // [slot][row]: the columns of form Text and Key; nil is missing
	Arena     []byte      // what Texts point into where they do not point into the records
	Fields    []Field     // fields whose operations are computed; their Slot is in Numbers
	// Quoted has the fields that have had numeric strings, with the slots of the columns that hold only those. A field
	// that has had real numbers too is also in Fields, with the same Input.
	Quoted []Field
	// Record gives the original of a row, for a dead letter. It is opaque here.
	Record func(row int) any
	// Key, if it is not nil, gives the key of the record at an offset, for the warning about late records.
	Key func(offset int64) []byte

	Tombstones []int64    // offsets of the records without a value
	Multi      []MultiRow // under Several: the records with several objects, in offset order
	// Part gives a record like the original that holds only these of its rows, which ascend. If it is
	// nil, dead letters hold the original.
	Part func(rows []int) any
	// Leading lists the rows whose event time is in a field, and leads the record's timestamp (Leads).
	Leading []int
	// Floor, if it is not nil, is the watermark after the batch, in place of an estimate. Only a client that
	// has read the log before knows it.
	Floor *int64
	// OwnTimes, if it is not nil, has the event times of the rows before a client has changed Times to leave
	// some out. It has None for a row that unique is not to remember either.
	OwnTimes []int64
	// Duplicates lists the rows that repeat an earlier one, ascending. The worker sets it.
	Duplicates []int32
	// Results describes the records that are results of another pipeline, in offset order.
	Results []ResultRun
	// Precomputed has what the decoder has computed from Partition, Numbers and Texts. Whoever changes those has to zero it.
	Precomputed Precomputed
}

// Precomputed has the values of some derived fields and of where, one column after the other. Only the planner reads it.
type Precomputed struct {
	Of      any // identifies the expressions; nil if there are no values
	Rows    int // the length of each column
	Numbers []float64
	Texts   [][]byte
}

// UsualLead is how far an event time can be after its record's timestamp without leading it, ns.
const UsualLead = int64(5e9)

// Leads reports whether a search by timestamps may miss a record. stamp is None if it has no timestamp.
func Leads(at, stamp int64) bool { return stamp == None || at-UsualLead > stamp }

// BadRecord is a record that cannot be used, or that is left out.
type BadRecord struct {
	Offset  int64
	LeftOut bool // it is no error: its objects are deletions, or where leaves them out even if they cannot be decoded
	Kind    BadKind
	Reason  string
	Unknown bool  // the registry answered that it does not know Schema
	Schema  int32 // the id that is unknown
	Record  any   // the original
	Objects int   // how many it holds; 0: none, or they were not counted
	Deleted int   // under LeftOut: how many of them are deletions of a change stream
	// Preceding is how many offsets before Offset belong to it too. It is 0 unless the kind is BadBatch.
	Preceding int64
	// EndUnknown is set for a BadBatch that stands for the rest of its log, because nobody can tell where it ends.
	EndUnknown bool

	// These say which windows lack the record, unless it is LeftOut.
	Timestamp int64   // its Kafka timestamp in ns, or 0 if it has no usable one
	Began     int64   // the same for the first record of a BadBatch; otherwise 0
	Times     []int64 // the event times of its objects, if a field holds them and can be read; otherwise nil

	unit string // for OtherUnit
}

// FirstOffset returns the offset by which messages and source.dismiss name the record.
func (b *BadRecord) FirstOffset() int64 { return b.Offset - b.Preceding }

// Rows is how many rows the record counts as.
func (b *BadRecord) Rows() int { return max(b.Objects, 1) }

// End is the answer to where a partition ends, for readers of committed data.
type End struct {
	Stable int64 // the last stable offset
	High   int64 // the high watermark; if it is above Stable, a transaction is open
	Asked  int64 // when it was asked for, ns; None: never
}
