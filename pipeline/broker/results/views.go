package results

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// What is kept of the sinks that somebody looks at.
const (
	viewFor     = time.Minute // after the last look
	viewsAtMost = 8
	viewRecords = 20_000
	viewBytes   = 16 << 20
	firstRead   = 5_000           // records, about: how many a first look reads back
	firstLook   = 3 * time.Second // how long a look waits for brokers or a registry
)

// Views keep the last results of the sinks that somebody looks at. While nobody does, they read
// and hold nothing.
type Views struct {
	Cluster
	mu   sync.Mutex
	open map[string]*view // by the names of their sinks
}

// Series names results that belong together: those of one source topic, or of one group, in one
// sink.
type Series struct{ Sink, Key string }

// Last returns the last results of some series, the oldest first. choose is given all series that
// the sinks have results of, sorted, and returns those that are wanted. A first look waits a moment
// until the sinks are read. Replaced versions are left out. So are damaged records, of which the error names the first.
func (v *Views) Last(ctx context.Context, sinks []string, choose func(all []Series) []Series) ([]Record, error) {
	if len(sinks) == 0 {
		return nil, nil
	}
	w := v.look(sinks)
	limited, cancel := context.WithTimeout(ctx, firstLook)
	defer cancel()
	select {
	case <-w.loaded:
	case <-limited.Done():
	}
	limited, cancel = context.WithTimeout(ctx, firstLook) // a registry may not answer
	defer cancel()
	return w.last(limited, choose)
}

// look returns the view of these sinks, and opens it if there is none.
func (v *Views) look(sinks []string) *view {
	name := strings.Join(sinks, " ")
	v.mu.Lock()
	defer v.mu.Unlock()
	w := v.open[name]
	if w == nil {
		if v.open == nil {
			v.open = map[string]*view{}
		}
		for len(v.open) >= viewsAtMost {
			v.close(v.oldest())
		}
		ctx, cancel := context.WithCancel(context.Background())
		w = &view{stop: cancel, loaded: make(chan struct{}), decoder: newDecoder(v.Registry)}
		v.open[name] = w
		go w.read(ctx, v.Cluster, slices.Clone(sinks))
		time.AfterFunc(viewFor, func() { v.expire(name, w) })
	}
	w.looked.Store(time.Now().UnixNano())
	return w
}

func (v *Views) oldest() (name string) {
	for n, w := range v.open {
		if name == "" || w.looked.Load() < v.open[name].looked.Load() {
			name = n
		}
	}
	return name
}

// close ends a view. The caller has the lock.
func (v *Views) close(name string) {
	v.open[name].stop()
	delete(v.open, name)
}

// expire closes a view at which nobody has looked for a minute, or checks again later.
func (v *Views) expire(name string, w *view) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.open[name] != w {
		return
	}
	if left := viewFor - time.Since(time.Unix(0, w.looked.Load())); left > 0 {
		time.AfterFunc(left, func() { v.expire(name, w) })
		return
	}
	v.close(name)
}

// Close ends all views.
func (v *Views) Close() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for name := range v.open {
		v.close(name)
	}
}

// view reads a few sinks, until it is stopped.
type view struct {
	stop   func()
	loaded chan struct{} // closed when the last results are read, or cannot be
	looked atomic.Int64  // when somebody last looked

	mu   sync.Mutex
	kept []*kgo.Record // the oldest first; never changed in place
	err  error

	decoding sync.Mutex
	decoder  *decoder
}

// read keeps what is written to the sinks, until ctx ends. After an error it begins anew: a sink
// may not exist yet. It also does so when a sink gets more partitions.
func (w *view) read(ctx context.Context, c Cluster, sinks []string) {
	var once sync.Once
	loaded := func() { once.Do(func() { close(w.loaded) }) }
	defer loaded()
	for ctx.Err() == nil {
		err := w.follow(ctx, c, sinks, loaded)
		w.mu.Lock()
		w.err = err
		w.mu.Unlock()
		loaded()
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

func (w *view) follow(ctx context.Context, c Cluster, sinks []string, loaded func()) (err error) {
	defer guard.Recover(slog.Default(), &err) // pipelines run in the same process
	reader, err := c.Tail(ctx, sinks, From{Last: firstRead / int64(len(sinks))})
	if err != nil {
		return err
	}
	defer reader.Close()
	ctx, beginAnew := context.WithCancel(ctx)
	defer beginAnew()
	go func() {
		reader.awaitGrowth(ctx)
		beginAnew()
	}()
	w.mu.Lock()
	w.kept = nil
	w.err = nil
	w.mu.Unlock()
	for {
		if reader.AtEnd() {
			loaded()
		}
		polled, err := reader.Poll(ctx)
		if err != nil || ctx.Err() != nil {
			return err
		}
		w.keep(polled)
	}
}

// keep adds results, and drops the oldest if there are too many. It copies what it keeps: a record
// shares its memory with all others of its fetch.
func (w *view) keep(polled []*kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	earlier := w.kept
	oldest := sync.OnceValue(func() map[string]time.Time { return oldestTimes(earlier, polled) }) // Only backfills need it.
	backfilled := false
	for _, r := range polled {
		if records.BackfillMark(r) != nil {
			isOld := len(w.kept) >= firstRead && r.Timestamp.Before(oldest()[r.Topic])
			if isOld && !records.IsWithdrawal(r) {
				continue // It is not among the last windows. A smaller view may have all that the sinks have.
			}
			backfilled = true
		}
		w.kept = append(w.kept, Clone(r))
	}
	if backfilled { // Its old windows must not push out the last ones.
		w.kept = withoutReplaced(w.kept)
	}
	if len(w.kept) > viewRecords || records.TotalSize(w.kept) > viewBytes {
		w.kept = trimmed(w.kept)
	}
}

// oldestTimes returns the timestamp of the oldest result of each sink, apart from the backfills in polled. That need not
// be its first result, because a busy partition may be read before a quiet one.
func oldestTimes(kept, polled []*kgo.Record) map[string]time.Time {
	oldest := map[string]time.Time{}
	live := slices.DeleteFunc(slices.Clone(polled), func(r *kgo.Record) bool { return records.BackfillMark(r) != nil })
	for _, r := range slices.Concat(kept, live) {
		if known, ok := oldest[r.Topic]; !ok || r.Timestamp.Before(known) {
			oldest[r.Topic] = r.Timestamp
		}
	}
	return oldest
}

// trimmed drops the oldest results until the rest fit into a view. It takes them only from sinks that have more than
// their share, so that a busy topic does not push out the few results of a quiet one.
func trimmed(all []*kgo.Record) (kept []*kgo.Record) {
	counts := map[string]int{}
	sizes := map[string]int64{}
	for _, r := range all {
		counts[r.Topic]++
		sizes[r.Topic] += records.Size(r)
	}
	count := len(all)
	size := records.TotalSize(all)
	for _, r := range all {
		tooMany := count > viewRecords && counts[r.Topic] > viewRecords/len(counts)
		tooLarge := size > viewBytes && sizes[r.Topic] > viewBytes/int64(len(sizes))
		if !tooMany && !tooLarge {
			kept = append(kept, r)
			continue
		}
		count--
		counts[r.Topic]--
		size -= records.Size(r)
		sizes[r.Topic] -= records.Size(r)
	}
	return kept
}

// Clone returns a copy of a polled record that does not keep the memory of its fetch alive.
func Clone(r *kgo.Record) *kgo.Record {
	kept := records.Clone(r)
	kept.Context = r.Context
	return kept
}

// last decodes the kept results of the series that choose returns.
func (w *view) last(ctx context.Context, choose func(all []Series) []Series) (found []Record, err error) {
	w.mu.Lock()
	kept, failed := w.kept, w.err
	w.mu.Unlock()
	wanted := map[Series]bool{}
	for _, s := range choose(seriesOf(kept)) {
		wanted[s] = true
	}
	w.decoding.Lock()
	defer w.decoding.Unlock()
	kept = slices.DeleteFunc(slices.Clone(kept), func(r *kgo.Record) bool { return !wanted[Series{r.Topic, string(r.Key)}] })
	for _, r := range withoutReplaced(kept) {
		record, err := w.decoder.decode(ctx, r)
		record.stored = r
		if err == nil && !record.IsResult() && len(r.Value) > 0 {
			err = unreadablef("the value is not the result of a window")
		}
		switch {
		case errors.As(err, new(*UnreadableError)):
			failed = cmp.Or(failed, located(r, err))
		case err != nil:
			return found, err
		case record.IsResult():
			found = append(found, record)
		}
	}
	return found, failed
}

// seriesOf returns the series of records, each once, sorted.
func seriesOf(kept []*kgo.Record) []Series {
	seen := map[string]map[string]bool{} // by sink and key
	var all []Series
	for _, r := range kept {
		keys := seen[r.Topic]
		if keys == nil {
			keys = map[string]bool{}
			seen[r.Topic] = keys
		}
		if !keys[string(r.Key)] && !records.IsWithdrawal(r) {
			s := Series{r.Topic, string(r.Key)}
			keys[s.Key] = true
			all = append(all, s)
		}
	}
	slices.SortFunc(all, Series.Compare)
	return all
}

// Compare sorts series by sink, and then by key. Numbers in them are compared as numbers.
func (s Series) Compare(other Series) int {
	return cmp.Or(natural(s.Sink, other.Sink), natural(s.Key, other.Key))
}

// natural compares texts so that a2 comes before a10.
func natural(a, b string) int {
	x, y := a, b
	for x != "" && y != "" {
		m, n := digits(x), digits(y)
		if m == 0 || n == 0 {
			if x[0] != y[0] {
				return cmp.Compare(x[0], y[0])
			}
			x, y = x[1:], y[1:]
			continue
		}
		p, q := strings.TrimLeft(x[:m], "0"), strings.TrimLeft(y[:n], "0")
		if c := cmp.Or(cmp.Compare(len(p), len(q)), strings.Compare(p, q)); c != 0 {
			return c
		}
		x, y = x[m:], y[n:]
	}
	return cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(a, b))
}

// digits returns how many digits a text begins with.
func digits(text string) int {
	return len(text) - len(strings.TrimLeft(text, "0123456789"))
}
