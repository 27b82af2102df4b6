package windows

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Series come in a fixed order that is sometimes broken, and the index sometimes forgets some of them. Each row must be
// in the group of its own key, whichever group the order suggests.
func TestRowsFindTheirGroupsInAnyOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	index := newGroupIndex(false)
	gr := grouper{index: &index, maxKeyLength: 100}
	prog := &program{groups: []groupColumn{{kind: planner.GroupKey}, {kind: planner.GroupNumber}, {kind: planner.GroupText}}}
	texts := [][]byte{nil, {}, []byte("a"), []byte("ab"), []byte(strings.Repeat("long", 30))}
	series := 0
	for range 500 {
		rows := 1 + r.IntN(4*lookupBatch)
		jumpEvery := 1 + r.IntN(300)
		host, port, state := &prog.groups[0], &prog.groups[1], &prog.groups[2]
		host.keys, port.numbers, state.keys = nil, nil, nil
		for range rows {
			series = (series + 1) % 90
			if r.IntN(jumpEvery) == 0 {
				series = r.IntN(90)
			}
			host.keys = append(host.keys, stream.AppendKeyText(nil, fmt.Sprint("host-", series/30)))
			port.numbers = append(port.numbers, []float64{nan, 1, 2.5}[series/10%3])
			state.keys = append(state.keys, texts[series%10%(len(texts)-min(series/10, 1))])
		}
		gr.findGroups(prog, Selection{to: int32(rows)})
		for row, g := range gr.groupOfRow {
			key := prog.groupKey(new([]byte), row)
			if tooLong := len(key) > gr.maxKeyLength; tooLong != (g == keyTooLong) || !tooLong && string(index.key(g)) != string(key) {
				t.Fatalf("the row with the key %q is in group %d", key, g)
			}
		}
		if r.IntN(10) == 0 {
			for g := range index.entries {
				index.entries[g].states = 0
			}
			for _, g := range gr.groupOfRow[:min(rows, 20)] {
				if g != keyTooLong {
					index.entries[g].states = 1
				}
			}
			index.forgetUnused()
		}
	}
}
