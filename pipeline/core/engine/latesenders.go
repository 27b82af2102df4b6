package engine

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file finds the sender that has the most late rows, so that the warning about them can name it. A sender is a group
// if the spec has group_by, and otherwise a record key. Rows that are in time never get here.
//
// There can be millions of senders, so only a few are counted, by the algorithm of Misra and Gries. For example, take room
// for two, with the counts a: 5 and b: 1. A row of c finds no room, so it is discarded along with one row of each of the
// others. That leaves a: 4 and a free place. Every count is now at most 1 too low, so a certainly has the most.

const (
	countedSenders = 8
	// longestSender is the most bytes of a name that are kept.
	longestSender = 100
)

// senders counts the late rows of the most frequent senders. It can be copied.
type senders struct {
	counts [countedSenders]senderCount
	// undercount is the most that any sender's count can be too low.
	undercount int64
}

// senderCount is a free place if rows is 0. The name "" stands for the records without a key.
type senderCount struct {
	name string
	rows int64
}

func (s *senders) add(name string, rows int64) {
	least := &s.counts[0]
	for i := range s.counts {
		c := &s.counts[i]
		if c.name == name {
			c.rows += rows
			return
		}
		if c.rows < least.rows {
			least = c
		}
	}
	discarded := min(least.rows, rows)
	s.undercount += discarded
	for i := range s.counts {
		s.counts[i].rows -= discarded
	}
	if rows > discarded {
		*least = senderCount{name, rows - discarded}
	}
}

func (s *senders) merge(other *senders) {
	s.undercount += other.undercount
	for _, c := range other.counts {
		s.add(c.name, c.rows)
	}
}

// MainSender returns the sender that has more of the late rows of a loss than any other, or "" if none certainly has. A
// group is written like the key of its results. hasAll reports whether there is no other sender.
func (l *Loss) MainSender() (name string, hasAll bool) {
	var first, second senderCount
	for _, c := range l.senders.counts {
		if c.rows > first.rows {
			second = first
			first = c
		} else if c.rows > second.rows {
			second = c
		}
	}
	if first.rows <= second.rows+l.senders.undercount {
		return "", false
	}
	return first.name, first.rows == l.Rows
}

// noteSender counts a late row of the batch that is being applied, for which recordLateLoss has returned a loss.
func (s *shard) noteSender(loss *Loss, p *partition, b *stream.Batch, row int) {
	var name []byte
	if len(s.plan.Groups) > 0 {
		name = s.store.ResultKeyOf(p.Source, row)
	} else if b.Key != nil {
		name = b.Key(b.Offsets[row])
	}
	if len(name) > longestSender {
		name = append(name[:longestSender:longestSender], "..."...)
	}
	loss.senders.add(string(name), 1)
}
