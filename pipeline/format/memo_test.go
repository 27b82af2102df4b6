package format

import (
	"strconv"
	"testing"
)

func TestMemoReplacesAValue(t *testing.T) {
	var m Memo[int]
	m.Put([]byte("other"), new(-1), 1)
	for i := range 100 {
		m.Put([]byte("key"), &i, MaxMemo/4)
	}
	if m.Get([]byte("other")) == nil || *m.Get([]byte("key")) != 99 || m.size > MaxMemo/3 {
		t.Errorf("it has %d entries of %d bytes", len(m.entries), m.size)
	}
}

// TestMemoOfTooManySeries has a quarter more keys than fit, which come in turn.
func TestMemoOfTooManySeries(t *testing.T) {
	const size, keys, rounds = MaxMemo / 1000, 1250, 10
	var m Memo[int]
	found := 0
	for i := range keys * rounds {
		n := i % keys
		key := strconv.AppendInt(nil, int64(n), 10)
		switch have := m.Get(key); {
		case have == nil:
			m.Put(key, &n, size)
		case *have != n:
			t.Fatalf("%s has %d", key, *have)
		default:
			found++
		}
		if len(m.entries)*size > MaxMemo {
			t.Fatalf("it has %d entries", len(m.entries))
		}
	}
	if found < keys*rounds/3 {
		t.Errorf("only %d of %d were found", found, keys*rounds)
	}
}
