package lookup

// Cache keeps what is computed from a table, such as an index. Plans may be compiled concurrently and this package has no
// locks, so the reader of the file supplies the cache. A *sync.Map is one.
type Cache interface {
	Load(key any) (value any, ok bool)
	LoadOrStore(key, value any) (actual any, loaded bool)
}

// WithCache returns the same rows as a table for which Shared remembers its results.
func (t *Table) WithCache(cache Cache) *Table {
	cached := *t
	cached.cache = cache
	return &cached
}

// Shared returns the result of build, which must be immutable and depend only on the table and the key. If the table has
// a cache, all callers with that key get the same result.
func Shared[T any](t *Table, key string, build func() T) T {
	if t.cache == nil {
		return build()
	}
	value, ok := t.cache.Load(key)
	if !ok {
		value, _ = t.cache.LoadOrStore(key, build())
	}
	result, _ := value.(T)
	return result
}
