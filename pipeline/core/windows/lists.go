package windows

import (
	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file computes the aggregates of a result that are lists, such as collect_list(x, 10).
//
// A broker refuses a record that is too large, and that would hold up all later results of the shard. The planner ensures
// that lists of numbers fit, but only the records decide how long strings are. So a list that does not fit in what the
// earlier lists of its result have left of stream.MaxListBytes has no value, and the result carries a warning.

// maxNumberBytes is the most that a number takes in a JSON list, with its comma, even if sink.types puts it in quotes.
const maxNumberBytes = 28

// computeLists fills r.Lists. inputs has the accumulators into which all records of the result were merged.
func (av *aggregateValues) computeLists(r *stream.Result, inputs []inputState) {
	r.Lists = make([]stream.List, len(av.plan.Aggregates))
	bytesLeft := stream.MaxListBytes
	for i := range r.Lists {
		index, isList := av.plan.ListCall(i)
		if !isList {
			continue
		}
		call := &av.plan.Calls[index]
		items := call.Items(inputs[call.Input].accumulators[call.Slot])
		size := 0
		for j := range items {
			item := &items[j]
			if len(item.Text) > maxStringBytes {
				item.Text = truncatedCopy(item.Text)
			}
			r.Rounded = r.Rounded || stream.MayBeRounded(item.Number)
			size += av.sizeInJSON(item.Text)
		}
		if size > bytesLeft {
			r.Lists[i].TooLarge = true
			r.Warnings |= stream.ValuesUnfit
			continue
		}
		bytesLeft -= size
		r.Lists[i].Items = items
	}
}

// sizeInJSON returns the most bytes that a string takes in a JSON list, or a number if text is nil. No other format needs
// more than a few bytes beyond that, and using the same measure for all of them keeps a list independent of the sink's format.
func (av *aggregateValues) sizeInJSON(text []byte) int {
	if text == nil {
		return maxNumberBytes
	}
	av.jsonBuf = stream.AppendJSONString(av.jsonBuf[:0], text)
	return len(av.jsonBuf) + len(",")
}

// mixItems adds the items of a list to the hash h, in their order.
func mixItems(h uint64, items []functions.Item) uint64 {
	for _, item := range items {
		h = mixText(mix(h, canonicalBits(item.Number)), item.Text)
	}
	return h
}

// usualListItems is how many items of lists take about as much memory as a usual result.
const usualListItems = usualInputs * usualOperations

// listBytesToClose estimates the memory that the lists of some results take until they are committed. The results are
// of a window with the given number of groups.
func (s *Store) listBytesToClose(results, groups int) int64 {
	if s.listItems == 0 {
		return 0
	}
	// An item is copied into its result, and again into the record. No window has more items than all open ones keep.
	const copies = 2
	return copies * 8 * s.Samples / int64(max(groups, 1)) * int64(results)
}
