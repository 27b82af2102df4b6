package member

import (
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
)

// This file keeps the set of a pipeline's source topics, which grows when a new topic matches a source's pattern.

// Topics holds the source topics that a pipeline reads. Several goroutines can use it at once.
type Topics struct {
	mu     sync.Mutex              // guards the other fields
	ids    map[string]kadm.TopicID // by topic name; an id is zero if the brokers have no topic ids
	unused []string
}

// SetUnused notes which topics match the sources, but are left out until somebody changes them or the spec.
func (t *Topics) SetUnused(names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unused = names
}

// Unused returns the names from the last call of SetUnused. The caller must not change them.
func (t *Topics) Unused() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.unused
}

// IDs returns the id of each topic, in a map that the caller may keep.
func (t *Topics) IDs() map[string]kadm.TopicID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.ids)
}

// Names returns the names of the topics, sorted.
func (t *Topics) Names() []string { return slices.Sorted(maps.Keys(t.IDs())) }

// Add adds a topic, or gives it another id because it was recreated.
func (t *Topics) Add(name string, id kadm.TopicID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ids == nil {
		t.ids = map[string]kadm.TopicID{}
	}
	t.ids[name] = id
}

// Remove removes a topic.
func (t *Topics) Remove(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.ids, name)
}

// Has reports whether a topic is read.
func (t *Topics) Has(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, ok := t.ids[name]
	return ok
}
