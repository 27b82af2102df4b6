package registry

import (
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// retryWithin is how soon a pipeline asks again after it has given up on a registry, at the latest.
const retryWithin = time.Minute

// outage describes a registry that does not answer: how many callers wait for it, and since when. A caller that gives
// up does not end an outage, because its pipeline will pause and ask again.
type outage struct {
	mu      sync.Mutex
	errors  int64
	waiting int
	since   time.Time // zero if there is no outage
	gaveUp  time.Time // when the last caller stopped waiting

	logged   bool // the current outage has been logged
	responds bool // the most recent request was answered
}

// met notes that the registry did not answer a caller. The caller waits from now on.
// waiting says whether it did before.
func (o *outage) met(waiting bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.errors++
	if o.waiting == 0 && o.responds {
		o.logged = false
	}
	o.responds = false
	if !waiting {
		if !o.lasts() {
			o.since = time.Now()
		}
		o.waiting++
	}
	return true
}

// isNews returns true once for each outage. An outage ends only when the registry has answered and nobody is waiting,
// so neither a caller that gives up nor an answer to another request starts a new one.
func (o *outage) isNews() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	isNews := !o.logged
	o.logged = true
	return isNews
}

// answered notes that the registry has answered a request.
func (o *outage) answered() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.responds = true
	if o.waiting == 0 {
		o.since = time.Time{}
	}
}

// over notes that a caller has an answer, or gave up.
func (o *outage) over(waiting bool) {
	if !waiting {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting--
	o.gaveUp = time.Now()
	if o.waiting == 0 && o.responds {
		o.since = time.Time{}
	}
}

// lasts reports whether there is an outage. It is over if nobody needs the registry any more.
func (o *outage) lasts() bool {
	return o.waiting > 0 || !o.since.IsZero() && time.Since(o.gaveUp) < retryWithin
}

func (o *outage) status(name string) status.Registry {
	o.mu.Lock()
	defer o.mu.Unlock()
	is := status.Registry{Name: name, Errors: o.errors}
	if o.lasts() {
		is.Silent = o.since
	}
	return is
}
