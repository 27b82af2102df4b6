package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/display"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// tailing reads the records that tail prints, and finds the results that later ones replace.
type tailing struct {
	from   results.Cluster
	topics []string
	source spec.Source
	to     display.Display
	csv    *display.CSV // what to writes to, or nil for other formats
	latest bool         // leave out replaced results
	follow bool

	skipped     skipped
	versions    results.Versions
	replaced    int  // how many such results were printed
	sawWarnings bool // findVersions has read a result with warnings
}

func (t *tailing) open(ctx context.Context, begin results.From) (*results.Reader, error) {
	reader, err := t.from.Tail(ctx, t.topics, begin)
	if err != nil {
		return nil, err
	}
	if err := reader.ReadAs(t.source); err != nil {
		reader.Close()
		return nil, err
	}
	return reader, nil
}

// printLast prints the last n records. If many are replaced, it reads further back until it has n others.
func (t *tailing) printLast(ctx context.Context, n int) error {
	// Transactions leave marks between the records. The bound keeps the products from overflowing.
	for back := 2*min(int64(n), 1<<50) + 50; ; back *= 8 {
		reader, err := t.open(ctx, results.From{Last: back})
		if err != nil {
			return err
		}
		past, read, err := t.readLast(ctx, reader, n)
		if err == nil && len(past) < min(n, read) && int64(read) > back/4 { // with fewer, it has read them all
			reader.Close()
			continue
		}
		defer reader.Close()
		if t.csv != nil && slices.ContainsFunc(past, results.HasWarnings) {
			t.csv.ExpectWarnings()
		}
		if err == nil {
			err = t.show(ctx, reader, past)
		}
		return t.goOn(ctx, reader, err)
	}
}

// tailBytes limits the records that tail holds in order to sort them.
const tailBytes = 128 << 20

// readLast returns the last n records that are to be printed, and how many it has read.
func (t *tailing) readLast(ctx context.Context, reader *results.Reader, n int) (past []*kgo.Record, read int, err error) {
	held := int64(0)
	for !reader.AtEnd() && ctx.Err() == nil {
		polled, err := reader.Poll(ctx)
		if err != nil {
			return nil, 0, err
		}
		t.versions.Add(polled)
		read += len(polled)
		held += records.TotalSize(polled)
		for _, r := range polled {
			past = append(past, results.Clone(r)) // A record would keep its whole batch in memory.
		}
		if held > 2*tailBytes {
			if past, err = t.lastThatFit(past, n); err != nil {
				return nil, 0, err
			}
			held = records.TotalSize(past)
		}
	}
	return t.last(past, n), read, nil
}

// lastThatFit is last, but refuses more than tailBytes.
func (t *tailing) lastThatFit(all []*kgo.Record, n int) ([]*kgo.Record, error) {
	kept := t.last(all, n)
	if records.TotalSize(kept) > tailBytes {
		return nil, fmt.Errorf("the last %d records have more than %d MiB. Give a smaller -n, or use --since, which "+
			"prints records as it reads them", n, tailBytes>>20)
	}
	return kept, nil
}

// last returns the last n of some records that are to be printed.
func (t *tailing) last(records []*kgo.Record, n int) []*kgo.Record {
	records = t.wanted(records)
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	return slices.Delete(records, 0, max(0, len(records)-n))
}

// printSince prints all records from a time on. To tell which are replaced without holding them, it reads them twice.
func (t *tailing) printSince(ctx context.Context, since time.Time, tellReplaced bool) error {
	begin := results.From{Since: since}
	if since.Unix() < 0 {
		begin.Since = time.Unix(0, 0) // brokers take a negative timestamp for a special request
	}
	if tellReplaced {
		if err := t.findVersions(ctx, begin); err != nil {
			return err
		}
	}
	if t.csv != nil && t.sawWarnings {
		if err := t.findPrintedWarnings(ctx, begin, since); err != nil {
			return err
		}
	}
	reader, err := t.open(ctx, begin)
	if err != nil {
		return err
	}
	defer reader.Close()
	for !reader.AtEnd() && ctx.Err() == nil && err == nil {
		var records []*kgo.Record
		if records, err = reader.Poll(ctx); err == nil {
			err = t.show(ctx, reader, t.wanted(withoutOlder(records, since)))
		}
	}
	return t.goOn(ctx, reader, err)
}

// withoutOlder removes the records whose timestamp is before since. They can follow newer ones in a partition, for
// example after a backfill.
func withoutOlder(records []*kgo.Record, since time.Time) []*kgo.Record {
	since = since.Truncate(time.Millisecond) // That is the precision of Kafka's timestamps.
	return slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Timestamp.Before(since) })
}

// findVersions reads to the end, unless the first records show that the topics have no results.
func (t *tailing) findVersions(ctx context.Context, begin results.From) error {
	reader, err := t.open(ctx, begin)
	if err != nil {
		return err
	}
	defer reader.Close()
	for !reader.AtEnd() && ctx.Err() == nil {
		records, err := reader.Poll(ctx)
		if err != nil {
			return err
		}
		t.sawWarnings = t.sawWarnings || slices.ContainsFunc(records, results.HasWarnings)
		if t.versions.Add(records); len(records) > 0 && t.versions.Empty() && !t.latest {
			break
		}
	}
	return nil
}

// findPrintedWarnings gives the CSV a column for warnings if a result that will be printed has some. That need not be
// so, because --latest leaves out the results that a backfill has repaired.
func (t *tailing) findPrintedWarnings(ctx context.Context, begin results.From, since time.Time) error {
	reader, err := t.open(ctx, begin)
	if err != nil {
		return err
	}
	defer reader.Close()
	for !reader.AtEnd() && ctx.Err() == nil {
		records, err := reader.Poll(ctx)
		if err != nil {
			return err
		}
		printed := t.wanted(withoutOlder(records, since))
		if slices.ContainsFunc(printed, results.HasWarnings) {
			t.csv.ExpectWarnings()
			break
		}
	}
	return nil
}

// wanted removes what --latest leaves out. That includes versions that were written after all others
// were found, since these would be printed beside the ones that they replace. A tombstone is left out
// together with the result that it withdraws, unless it comes while tail is following the topic.
func (t *tailing) wanted(all []*kgo.Record) []*kgo.Record {
	return slices.DeleteFunc(all, func(r *kgo.Record) bool {
		isNew := t.versions.Replaces(r)
		isOldTombstone := records.IsWithdrawal(r) && !isNew
		return t.latest && (t.versions.Replaced(r) || isOldTombstone || isNew && !t.follow)
	})
}

func (t *tailing) show(ctx context.Context, reader *results.Reader, all []*kgo.Record) error {
	for _, r := range all {
		if t.versions.Replaced(r) && !records.IsWithdrawal(r) {
			t.replaced++
		}
	}
	_, err := display.Show(ctx, skippingReader{reader, &t.skipped}, all, t.versions.Replaced, t.to)
	return err
}

// goOn prints the records to come, if that is asked for and nothing has failed.
// --since does not apply to them, so the results that a backfill writes for old windows are printed too.
func (t *tailing) goOn(ctx context.Context, reader *results.Reader, err error) error {
	if err == nil && t.follow {
		_, err = display.Follow(ctx, skippingReader{reader, &t.skipped}, t.to)
	}
	return err
}
