package member

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file makes the Kafka records of a commit as they are needed. That way the client compresses the first records,
// and the broker stores them, while the worker still computes the others.
//
// The records of a commit are numbered from 0: first its results, then its updates (versions of results for an updates
// topic), and then its dead letters (copies of source records that could not be used).
//
// If a window has very many results, the commit lists only the first ones, and Commit.Unlisted says how many follow.
// Those come in pages, and each page uses the memory of the one before. For example, a commit with 1,000 listed
// results, 1,500 unlisted ones and 2 dead letters has 2,502 records. If the pages have up to 1,000 results, ready(0)
// and ready(1000) return 1,000, and ready(2000) returns 502: the last page and the dead letters.
// A commit with updates always lists all its results, so updates never come between two pages.

// outbox makes the records of one commit. Only the worker's goroutine uses it.
type outbox struct {
	commit   *engine.Commit
	compute  func(n int) // gives the first n results of the page their values
	serde    *records.Serde
	encoded  *records.Outgoing // its field All has the records of the page that are encoded so far
	backfill Backfill          // nil if the pipeline is live

	page      []stream.Result // at first the listed results and the updates, and later each page of unlisted results
	pageStart int             // the number of the page's first record in the commit

	tombstones []*kgo.Record // If there are any, they are all the records of the commit (withdraw.go).
}

// encodedAtOnce is how many results are computed and then encoded in one step. So few stay in the processor's cache.
const encodedAtOnce = 64

// linger is how long the client gathers records before it sends them. With kgo's default of 10 ms, most commits would
// be computed to their end before anything is sent. The last records of a commit never wait, since they are flushed.
const linger = 500 * time.Microsecond

// TakesPages implements engine.Paged. It tells the worker that a commit need not list all its results.
func (*Membership) TakesPages() bool { return true }

// outboxOf returns the outbox of a commit. firstPage has the commit's listed results, followed by its updates.
//
// Only small results, which aggregate few records each, are left to be computed during the transaction. Others are
// computed here, because the quantiles of long windows can take more time than a transaction may. The readers are also
// told whether the results are small, since they then fetch less at once. The worker is the slower side in that case,
// so more records would only wait in memory (fetchsize.go). The transaction has not begun yet.
func (m *Membership) outboxOf(c *engine.Commit, firstPage []stream.Result, compute func(n int)) *outbox {
	small := areSmall(c.Results)
	if !small {
		compute(len(c.Results))
	}
	if len(c.Results) > 0 { // A commit without results says nothing about their size.
		m.smallResults.Store(small)
	}
	return &outbox{
		commit:   c,
		compute:  compute,
		serde:    m.Serde,
		encoded:  &m.outgoing,
		backfill: m.Backfill,
		page:     firstPage,
	}
}

// resultCount returns how many of the commit's records are results or updates, on all pages.
func (o *outbox) resultCount() int {
	return len(o.commit.Results) + o.commit.Unlisted + len(o.commit.Updates)
}

// count returns how many records the commit has.
func (o *outbox) count() int { return o.resultCount() + len(o.commit.DeadLetters) + len(o.tombstones) }

// ready returns how many records can be taken from record i on, before another page is needed. If the current page ends
// just before record i, it turns to the next one. The client must be done with all records before i, because the next
// page takes their memory.
func (o *outbox) ready(i int) int {
	pageUsedUp := i == o.pageStart+len(o.page)
	if pageUsedUp && i < o.resultCount() {
		o.page = o.commit.NextPage()
		o.pageStart = i
		o.encoded.Continue(o.page) // This empties encoded.All, and keeps the schema for the new page.
	}
	pageEnd := o.pageStart + len(o.page)
	if pageEnd < o.resultCount() {
		return pageEnd - i
	}
	return o.count() - i // This is the last page, and the dead letters follow it directly.
}

// at returns record i, which must be among those that ready has counted. Each record may be taken only once, since a
// backfill adds a header to it here, which tells it from the results of the live pipeline.
func (o *outbox) at(i int) *kgo.Record {
	if len(o.tombstones) > 0 {
		return o.tombstones[i]
	}
	deadLetter := i - o.resultCount()
	if deadLetter >= 0 {
		return o.serde.DeadLetter(o.commit.DeadLetters[deadLetter])
	}
	inPage := i - o.pageStart
	o.encodeWhile(func() bool { return len(o.encoded.All) <= inPage })
	r := o.encoded.All[inPage]
	if o.pageStart > 0 && o.page[inPage].Warnings.Has(stream.OfSingleResults) {
		o.commit.CountUnlisted(o.page[inPage].Warnings)
	}
	if o.backfill != nil {
		r.Headers = o.backfill.Mark(r.Headers, &o.page[inPage])
	}
	return r
}

// encodeWhile computes and encodes further results of the page, for as long as some are left and wanted returns true.
func (o *outbox) encodeWhile(wanted func() bool) {
	for len(o.encoded.All) < len(o.page) && wanted() {
		through := min(len(o.encoded.All)+encodedAtOnce, len(o.page))
		o.compute(through)
		o.serde.EncodeThrough(o.page[:through], o.encoded)
	}
}
