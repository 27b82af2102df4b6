package spec

import (
	"cmp"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
)

// Unique configures the deduplication of a source, so that a record which a producer sends twice is counted once. A row
// is a duplicate if an earlier row of the same partition had the same values for By.
type Unique struct {
	// By lists the names whose values identify a row. It allows the same names as Pipeline.GroupBy, and [OwnTime]. A
	// row that lacks one of the values is never a duplicate.
	By []string
	// Within is how far apart in event time a row and its duplicate may be. The default is 10 minutes, or
	// Updates.Revise if that is longer. It must not be shorter than Updates.Revise.
	Within time.Duration
}

const defaultUniqueWithin = 10 * time.Minute

// unique decodes the deduplication settings of a source, or returns nil if it has none. If the spec does not set
// unique.within, Within stays 0 until defaultUnique fills it in.
func (d decoder) unique() *Unique {
	if !lookup(d.v, "unique").Exists() {
		return nil
	}
	u := &Unique{}
	d.into(&u.By, "unique", "by")
	for i, name := range u.By {
		u.By[i] = quotedEntry.ReplaceAllString(name, "$1.$2")
	}
	parsed(d, &u.Within, parseSpan, "unique", "within")
	return u
}

// defaultUnique fills in unique.within for each source that does not set it. The default depends on updates.revise.
func defaultUnique(p Pipeline) {
	for _, s := range p.Sources {
		if u := s.Unique; u != nil {
			u.Within = cmp.Or(u.Within, max(defaultUniqueWithin, p.Updates.Revise))
		}
	}
}

// refuseUnique reports a unique.within that is shorter than updates.revise. A duplicate that arrives between the two
// would not be recognized, and a revision run would count it.
func refuseUnique(p Pipeline, refuse func(path, format string, args ...any)) {
	for _, s := range p.Sources {
		if u := s.Unique; u != nil && u.Within < p.Updates.Revise {
			refuse(s.Path+".unique.within", "found %s, which is shorter than updates.revise (%s), so a late duplicate "+
				"would be counted when its window is revised. Increase unique.within, or remove it",
				words.Duration(u.Within), words.Duration(p.Updates.Revise))
		}
	}
}
