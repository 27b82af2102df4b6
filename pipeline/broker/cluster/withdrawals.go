package cluster

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file tells the readers of sinks which results a backfill has withdrawn.
//
// A tombstone withdraws the earlier records that have the same pipeline, key, window and shard.
// The key alone is not enough, because all windows of a group share it. For example, a partition has the hour from 12:00
// of site A at offset 7, its replacement at 40, a tombstone for it at 90, and the same result again at 120. Only
// offset 120 stands.

// Withdrawals remembers the tombstones that a reader has met. The zero value has none.
type Withdrawals struct {
	tombstones map[hashedResult][]ShardVersion
	hasNew     bool // the current reading has met a tombstone that was not known
}

// Withdraws reports whether a tombstone withdraws a result with the same id. Each partition that has a version from its
// shard gets a tombstone, so the order between partitions counts only where it is certain. It is not for a worker's result,
// which has no time of writing, and may have come after the tombstone.
func (v ShardVersion) Withdraws(result ShardVersion) bool {
	_, isDecided := v.After(result.Version)
	mayBeLater := v.Partition != result.Partition && v.Shard == result.Shard && result.WrittenAt == 0
	return isDecided && !mayBeLater && v.Supersedes(result)
}

// hashedResult identifies a result of one writer. The hash is valid only within this process.
type hashedResult struct {
	closesMillis int64
	hash         uint64
}

var resultSeed = maphash.MakeSeed()

func hashedResultOf(r *kgo.Record) hashedResult {
	type identity struct {
		stream.ResultID
		writer string
	}
	id := identity{ResultID: ResultIDOf(r), writer: WriterOf(r)}
	return hashedResult{closesMillis: id.Closes, hash: maphash.Comparable(resultSeed, id)}
}

// Read calls read, which has to pass its records to Admit. If it has met a new tombstone, Read also calls readAgain.
//
// A tombstone comes after its result. So a reader that has met a new one may have used that result, and has to forget
// what it has found and read the same offsets again. Few sinks have tombstones, which makes that cheaper than
// remembering all results.
func (w *Withdrawals) Read(read, readAgain func() error) error {
	w.hasNew = false
	if err := read(); err != nil || !w.hasNew {
		return err
	}
	return readAgain()
}

// Admit reports whether a record is neither a withdrawal nor known to be withdrawn. It remembers the withdrawals.
func (w *Withdrawals) Admit(r *kgo.Record) bool {
	if w.Hides(r) {
		return false
	}
	if !records.IsWithdrawal(r) {
		return true
	}
	if w.tombstones == nil {
		w.tombstones = map[hashedResult][]ShardVersion{}
	}
	id := hashedResultOf(r)
	w.tombstones[id] = append(w.tombstones[id], ShardVersionOf(r, 0))
	w.hasNew = true
	return false
}

// Hides reports whether a record is one of the noted tombstones, or a result that one of them withdraws.
func (w *Withdrawals) Hides(r *kgo.Record) bool {
	if len(w.tombstones) == 0 {
		return false
	}
	return slices.ContainsFunc(w.tombstones[hashedResultOf(r)], func(tombstone ShardVersion) bool {
		if records.IsWithdrawal(r) {
			return tombstone.Partition == r.Partition && tombstone.Offset == r.Offset
		}
		return tombstone.Withdraws(ShardVersionOf(r, 0))
	})
}

// readStanding is like Read, but leaves out withdrawn results and their tombstones, which it adds to withdrawals. If it
// meets a new tombstone, it calls forget, and reads the ranges a second time.
func (c *Client) readStanding(
	ctx context.Context, limit time.Duration, unread Ranges, withdrawals *Withdrawals, forget func(), use func(*kgo.Record),
) (failed map[string]error, err error) {
	deadline := time.Now().Add(limit)
	all := maps.Clone(unread)
	read := func() (err error) {
		failed, err = c.Read(ctx, time.Until(deadline), unread, func(r *kgo.Record) {
			if withdrawals.Admit(r) {
				use(r)
			}
		})
		return err
	}
	err = withdrawals.Read(read, func() error {
		if len(failed) > 0 || len(unread) > 0 {
			return nil // The caller has to learn what the first reading has left out.
		}
		forget()
		maps.Copy(unread, all)
		return read()
	})
	return failed, err
}
