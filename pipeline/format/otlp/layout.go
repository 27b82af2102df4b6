package otlp

import (
	"bytes"
	"encoding/binary"
	"math"
	"unsafe"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads a gauge or a sum without parsing it, if it has been seen before with other numbers.
//
// Protobuf writes the times and the value of a data point in eight bytes each. So as long as a metric has the same
// series, its message is the same in every export, apart from the bytes of these numbers:
//
//	cpu.time  [state=idle  time 1000  value 80.5]  [state=user  time 1000  value 3.0]
//	cpu.time  [state=idle  time 1010  value 90.1]  [state=user  time 1010  value 3.4]
//
// A layout is a copy of such a message, with the places of its numbers. To check another message, we write its numbers
// into the copy and compare the two. If they are equal, the rows differ from the earlier ones only in these numbers.

// layout describes the message of a gauge or a sum.
type layout struct {
	scope   []byte // the name of the instrumentation scope, which is outside the message
	message []byte
	name    *part
	points  []pointLayout
	misses  int // how many messages in a row have had its key, and have not fitted
}

// pointLayout describes a data point. The places of its numbers are indexes into the message, or nowhere.
type pointLayout struct {
	attributes         *part
	start, time, value int32
	isDouble           bool // the value is a double, and not an integer
	unrecorded         bool
}

// nowhere is the place of a number that a data point does not have. No number begins there, since it follows its tag.
const nowhere = 0

// Learning a layout costs about as much as parsing the metric, so it has to be rare where it does not pay.
const (
	// A layout is replaced after patience misses in a row, because a few may only mean that other hosts send other series.
	patience = 4
	// Some exporters write data points in random order or with exemplars, so that no layout ever fits. There may also be
	// more layouts than the memo holds. In both cases, only one metric in retryEvery is learnt.
	retryEvery = 64
	// maxLayoutBytes is the most memory that one layout may take, which is enough for a few thousand data points.
	maxLayoutBytes = format.MaxMemo / 8
)

// layouts remembers the layouts of one reader. The zero value is ready.
type layouts struct {
	byKey format.Memo[layout]
	key   []byte
	// recent has the layout that each metric of the previous resource had, by position, or nil. Most resources have the
	// same metrics as the one before, so this usually saves the lookup.
	// Every layout in recent is also in byKey, which limits their memory.
	recent [256]*layout
	// unknown counts the metrics without a layout that were met while byKey was full.
	unknown int
}

// find returns a layout that fits a metric, which is at some position in its resource. If there is none, it returns
// the outdated one that has the metric's key, or nil, and leaves that key in all.key for learn.
func (all *layouts) find(position int, scope, message []byte) (l *layout, fits bool) {
	recent := &all.recent[position%len(all.recent)]
	if *recent != nil && (*recent).fits(scope, message) {
		return *recent, true
	}
	all.setKey(scope, message)
	l = all.byKey.Get(all.key)
	if l != nil && l != *recent && l.fits(scope, message) {
		*recent = l
		return l, true
	}
	return l, false
}

// setKey makes the key of a metric from its scope, its name and the length of its message. The key is empty if
// the message does not begin with the name, and such a metric gets no layout.
func (all *layouts) setKey(scope, message []byte) {
	all.key = all.key[:0]
	f := fields{message: message}
	if !f.next() || f.tag != 1<<3|delimited {
		return
	}
	all.key = binary.LittleEndian.AppendUint32(all.key, uint32(len(message)))
	all.key = append(all.key, message[:f.end]...)
	all.key = append(all.key, scope...)
}

// learn notes the layout of a gauge or a sum that has been parsed into rows. It must follow the call of find for the
// same metric. outdated is the layout that find returned, which the new one replaces.
func (all *layouts) learn(outdated *layout, scope, message []byte, rows []row, partSize int) {
	if len(all.key) == 0 || len(rows) == 0 || !all.isDue(outdated) {
		return
	}
	size := sizeOfLayout(scope, message, rows, partSize)
	if size > maxLayoutBytes {
		return
	}
	l := &layout{scope: bytes.Clone(scope), message: bytes.Clone(message), name: rows[0].parts[ofMetric]}
	if outdated != nil {
		l.misses = outdated.misses
	}
	l.findPoints(rows)
	all.byKey.Put(all.key, l, size)
	clear(all.recent[:]) // Put may have removed some of them.
}

// isDue counts a metric that no layout has fitted, and reports whether to learn it.
func (all *layouts) isDue(outdated *layout) bool {
	switch {
	case outdated != nil:
		outdated.misses++
		return outdated.misses%retryEvery == patience
	case all.byKey.IsFull():
		all.unknown++
		return all.unknown%retryEvery == 0
	}
	return true
}

// sizeOfLayout returns about how many bytes the layout of a metric keeps in memory, including its parts.
func sizeOfLayout(scope, message []byte, rows []row, partSize int) int {
	size := int(unsafe.Sizeof(layout{})) + len(scope) + len(message)
	for i := range rows {
		if i == 0 {
			size += rows[i].parts[ofMetric].size(partSize)
		}
		size += int(unsafe.Sizeof(pointLayout{})) + rows[i].parts[ofAttributes].size(partSize)
	}
	return size
}

// findPoints fills l.points from l.message, which is valid and has these rows.
func (l *layout) findPoints(rows []row) {
	l.points = make([]pointLayout, 0, len(rows))
	for data := (fields{message: l.message}); data.next(); {
		of := data.kindIn(metric)
		if of != gauge && of != sum {
			continue
		}
		for f := (fields{message: data.bytes()}); f.next(); {
			if f.kindIn(of) == numberPoint {
				p := layoutOfPoint(f.bytes(), data.from+f.from)
				p.attributes = rows[len(l.points)].parts[ofAttributes]
				l.points = append(l.points, p)
			}
		}
	}
}

// layoutOfPoint finds the numbers of a data point that begins at an index of its metric. Of repeated ones, the last
// counts.
func layoutOfPoint(message []byte, begin int) (l pointLayout) {
	var p point
	for f := (fields{message: message}); f.next(); {
		place := int32(begin + f.end - 8)
		switch f.tag {
		case startTag:
			l.start = place
		case timeTag:
			l.time = place
		case doubleTag, integerTag:
			l.value = place
			l.isDouble = f.tag == doubleTag
		default:
			p.take(&f, numberPoint, numberFlags)
		}
	}
	l.unrecorded = p.unrecorded
	return l
}

// fits reports whether a metric differs from the layout in nothing but its numbers.
func (l *layout) fits(scope, message []byte) bool {
	own := l.message
	if len(message) != len(own) || !bytes.Equal(scope, l.scope) {
		return false
	}
	for i := range l.points {
		p := &l.points[i]
		copyNumber(own, message, p.start)
		copyNumber(own, message, p.time)
		copyNumber(own, message, p.value)
	}
	return bytes.Equal(own, message)
}

func copyNumber(to, from []byte, place int32) {
	if place != nowhere {
		*(*[8]byte)(to[place:]) = [8]byte(from[place:])
	}
}

func numberAt(message []byte, place int32) uint64 {
	if place == nowhere {
		return 0
	}
	return binary.LittleEndian.Uint64(message[place:])
}

// addLike adds the rows of a metric that fits a layout.
func (r *reader) addLike(l *layout, message []byte) {
	l.misses = 0
	for i := 0; i < len(l.points) && r.err == nil; i++ {
		at := &l.points[i]
		var value number
		switch bits := numberAt(message, at.value); {
		case at.isDouble:
			value = double(math.Float64frombits(bits))
		case at.value != nowhere:
			value = number{isInteger, bits}
		}
		p := point{start: numberAt(message, at.start), time: numberAt(message, at.time), unrecorded: at.unrecorded}
		r.addRow(&p, l.name, at.attributes, value)
		r.points++
	}
}
