package format

// Memo remembers what a decoder has made of bytes that come again and again, such as the tags of a series.
// Its memory is bounded. The zero value is ready.
//
// Forgetting an entry must change nothing but speed. Once a batch has views of an entry, nothing may write to it.
type Memo[T any] struct {
	entries map[string]memoEntry[T]
	size    int // of all entries, bytes
}

type memoEntry[T any] struct {
	value *T
	size  int
}

const (
	// MaxMemo is about the most that a Memo holds, bytes: some ten thousand series.
	MaxMemo = 16 << 20
	// memoOverhead is what an entry takes in the map, bytes.
	memoOverhead = 64
)

// Get returns what was put under a key, or nil.
func (m *Memo[T]) Get(key []byte) *T { return m.entries[string(key)].value }

// Put remembers a value of some size in bytes. It replaces any value that the key has.
func (m *Memo[T]) Put(key []byte, value *T, size int) {
	if size += len(key) + memoOverhead; m.entries == nil {
		m.entries = map[string]memoEntry[T]{}
	}
	if m.size+size > MaxMemo {
		m.shrink()
	}
	m.size -= m.entries[string(key)].size
	m.entries[string(key)], m.size = memoEntry[T]{value, size}, m.size+size
}

// IsFull reports whether the memo is more than three quarters full. It usually stays so, because entries are forgotten
// only to make room.
func (m *Memo[T]) IsFull() bool { return m.size > MaxMemo-MaxMemo/4 }

// shrink forgets an eighth, at random. Series come in turn, so if there are a few too many, forgetting the
// oldest or all would mean that none is ever found.
func (m *Memo[T]) shrink() {
	for key, e := range m.entries {
		if m.size <= MaxMemo-MaxMemo/8 {
			return
		}
		m.size -= e.size
		delete(m.entries, key)
	}
}
