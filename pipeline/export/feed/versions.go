package feed

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file says which row a record belongs to, and which versions of that row it may replace.

// isResult reports whether a record is a result or a withdrawal that aggrun has written.
func isResult(r *kgo.Record) bool {
	return cluster.IsResult(r) && (len(r.Value) > 0 || records.IsWithdrawal(r))
}

// apply adds a result or a withdrawal to the batch, and notes its window in the position of its partition.
func (c *copier) apply(ctx context.Context, r *kgo.Record, position *Position) error {
	start, end := cluster.BoundsOf(r)
	isLive := records.BackfillMark(r) == nil
	if isLive {
		position.Newest = max(position.Newest, start)
	}
	isInSink := c.leg.role == sink
	hasTwin := isInSink && c.hasTwin(r)
	if hasTwin && records.IsWithdrawal(r) || records.IsSuperseded(r) {
		return nil
	}
	row := Row{Start: start, End: end, ID: IDOf(&c.Target, r, start, end), Status: stream.Revised, Reach: Everything}
	if hasTwin {
		corrected, err := c.correctedIn(ctx, c.laneOfTwin(r))
		if err != nil || corrected[rowKey{row.End, row.ID}] {
			return err
		}
		row.Reach = Nothing
	} else if isInSink && (isLive || c.mayHaveLostRevision(r)) {
		row.Status = stream.Final
		row.Reach = Finals
	}
	if records.IsWithdrawal(r) {
		c.batch.withdraw(row)
		return nil
	}

	status, err := c.decoder.decode(ctx, r, &row, !isInSink)
	if err != nil {
		return fmt.Errorf("the result at offset %d in partition %d of topic %s cannot be read: %w",
			r.Offset, r.Partition, r.Topic, err)
	}
	switch rewrite := records.RewriteOf(r); {
	case !isInSink && status != stream.Revised:
		// A final result in an updates topic has come from the sink before, and perhaps a later version too.
		row.Status = status
		row.Reach = Partials
	case isInSink && (rewrite == stream.RewritesNothing || rewrite == stream.AddsToWindow):
		row.Status = stream.Final // The backfill has filled a gap.
	}
	row.Warnings = strings.Join(records.WarningsOf(r), ",")
	c.batch.put(row)
	return nil
}

// IDOf returns the aggrun_id of a result or a withdrawal with the given window. The hash is a stored format: if it
// changed, new versions would no longer replace the rows that tables already have.
func IDOf(target *table.Target, r *kgo.Record, start, end int64) [16]byte {
	closes, _ := records.WindowEnd(r, cluster.WriterOf(r))
	id := stream.NewResultID(target.Sink, string(r.Key), closes, float64(end-start)/1e9)
	id = cluster.Essential(id, strings.HasPrefix(id.Key, "["), target.Plan)
	shard := ""
	if target.Plan.ShardsByKey() {
		shard = records.ShardOf(r) // Both shards of a key write a result when the source gets more partitions.
	}

	text := make([]byte, 0, 256)
	text = binary.BigEndian.AppendUint64(text, uint64(id.Closes))
	text = binary.BigEndian.AppendUint64(text, uint64(id.Length))
	for _, part := range [...]string{id.Sink, shard, id.Key} {
		text = append(text, part...)
		text = append(text, 0) // Only the last part could have this byte.
	}
	hash := sha256.Sum256(text)
	// These bits mark a UUID of version 8, which RFC 9562 reserves for formats of one's own.
	hash[6] = hash[6]&0x0f | 0x80
	hash[8] = hash[8]&0x3f | 0x80
	return [16]byte(hash[:16])
}
