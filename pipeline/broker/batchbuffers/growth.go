package batchbuffers

// Growth learns from recent batches how many times larger they are in memory than they were sent. Its zero value is ready.
type Growth struct {
	sent, inMemory float64 // moving sums of the bytes
}

// Note adds a batch.
func (g *Growth) Note(sent, inMemory int64) {
	const decay = 0.75
	g.sent = decay*g.sent + float64(sent)
	g.inMemory = decay*g.inMemory + float64(inMemory)
}

// Factor returns the growth that the next batch will probably have. It is 0 before the first one.
func (g *Growth) Factor() float64 { return g.inMemory / max(g.sent, 1) }
