package state

// Refresh is the age at which state in use is written again, so that retention does not remove it, ns.
const Refresh = int64(24 * 3600e9)

// longestSpan is how many records of the topic a chain may span. They are all read to load it.
const longestSpan = 10_000

// Chain is a base and its deltas, as their writer knows them. It is a value: the writer keeps the old one
// until a commit has the new pointer.
type Chain struct {
	Pointer
	baseBytes, deltaBytes int
}

// Begin returns a new chain, and the link that has to be written for it.
func Begin(base []byte, log Extent, now int64) (Chain, Link) {
	id := idOf(0, base)
	return Chain{Pointer: Pointer{First: log.End, Base: id, Head: id, Written: max(now, 0) / 1e9 * 1e9}, baseBytes: len(base)}, Link{Base: id, ID: id, Data: base}
}

// Extend returns the chain with one more delta, and the link that has to be written for it.
func (c Chain) Extend(delta []byte) (Chain, Link) {
	link := Link{Base: c.Base, Parent: c.Head, ID: idOf(c.Head, delta), Data: delta}
	c.Head = link.ID
	c.deltaBytes += keySize + len(delta)
	return c, link
}

// Resume returns the chain of links that were loaded.
func Resume(p Pointer, links [][]byte) Chain {
	c := Chain{Pointer: p, baseBytes: len(links[0])}
	for _, delta := range links[1:] {
		c.deltaBytes += keySize + len(delta)
	}
	return c
}

// WantsBase reports whether the next link is to be a base.
func (c Chain) WantsBase(log Extent, now int64) bool {
	return c.IsZero() || c.deltaBytes > c.baseBytes || log.End-c.First > longestSpan || c.Aged(log, now)
}

// Aged reports whether a chain has to be written again even if nothing has changed: retention will
// remove it some day, or the topic has lost it already.
func (p Pointer) Aged(log Extent, now int64) bool {
	return !p.IsZero() && (now-p.Written >= Refresh || p.First < log.Start || log.Lost != 0 && p.Written <= log.Lost)
}
