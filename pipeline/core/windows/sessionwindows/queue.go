package sessionwindows

// This file has the queue in which groups wait until one of their sessions can close.

// queue is a heap for container/heap, with the group of the earliest dueTime on top. Each group knows its index in the
// heap, so that heap.Fix can move it when its dueTime changes.
type queue []*group

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].dueTime < q[j].dueTime }

func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].queueIndex = i
	q[j].queueIndex = j
}

func (q *queue) Push(item any) {
	g := item.(*group)
	g.queueIndex = len(*q)
	*q = append(*q, g)
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	g := (*q)[last]
	(*q)[last] = nil
	*q = (*q)[:last]
	g.queueIndex = notQueued
	return g
}
