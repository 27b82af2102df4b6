package member

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// outbox makes the records of a commit as they are needed: its results and updates, then its dead letters.
// So the client compresses the first ones, and the broker stores them, while the others are computed.
type outbox struct {
	commit   *engine.Commit
	compute  func(n int) // as for engine.Gradual
	serde    *records.Serde
	encoded  *records.Outgoing // prepared for the page
	backfill Backfill          // nil: the pipeline is live

	page      []stream.Result // the commit's results, then one page after the other of those that are unlisted
	pageStart int             // the number of the page's first record
}

// encodedAtOnce is how many results are computed and then encoded. They stay in a processor's cache.
const encodedAtOnce = 64

// linger is how long the client gathers records before it sends them. With its default, most
// commits would be computed to their end first. The last records of a commit never wait.
const linger = 500 * time.Microsecond

// TakesPages implements engine.Paged.
func (*Membership) TakesPages() bool { return true }

// outboxOf returns the outbox of a commit, and notes whether its results are small. Others are
// computed at once: quantiles of long windows can take more time than a transaction may.
func (m *Membership) outboxOf(c *engine.Commit, results []stream.Result, compute func(n int)) *outbox {
	small := areSmall(c.Results)
	if !small {
		compute(len(c.Results))
	}
	if len(c.Results) > 0 {
		m.smallResults.Store(small)
	}
	return &outbox{commit: c, compute: compute, serde: m.Serde, encoded: &m.outgoing, backfill: m.Backfill, page: results}
}

func (o *outbox) resultCount() int {
	return len(o.commit.Results) + o.commit.Unlisted + len(o.commit.Updates)
}

func (o *outbox) count() int { return o.resultCount() + len(o.commit.DeadLetters) }

// ready returns how many records there are from record i on, up to the end of a page. The client must
// be done with the records before i, since the next page takes their memory.
func (o *outbox) ready(i int) int {
	if i == o.pageStart+len(o.page) && i < o.resultCount() {
		o.page, o.pageStart = o.commit.NextPage(), i
		o.encoded.Continue(o.page)
	}
	if end := o.pageStart + len(o.page); end < o.resultCount() {
		return end - i
	}
	return o.count() - i
}

// at returns record i, which is ready.
func (o *outbox) at(i int) *kgo.Record {
	if letter := i - o.resultCount(); letter >= 0 {
		return o.serde.DeadLetter(o.commit.DeadLetters[letter])
	}
	i -= o.pageStart
	o.encodeWhile(func() bool { return len(o.encoded.All) <= i })
	r := o.encoded.All[i]
	if o.backfill != nil {
		r.Headers = append(r.Headers, o.backfill.Mark(&o.page[i]))
	}
	return r
}

// encodeWhile makes the records of the page as long as wanted says so, and some are left.
func (o *outbox) encodeWhile(wanted func() bool) {
	for len(o.encoded.All) < len(o.page) && wanted() {
		n := min(len(o.encoded.All)+encodedAtOnce, len(o.page))
		o.compute(n)
		o.serde.EncodeThrough(o.page[:n], o.encoded)
	}
}
