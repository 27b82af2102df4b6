package stream

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
)

// This file has the aggregates of a result that are lists, such as collect_list(x, 10).

// List is the value of such an aggregate. The zero value is null.
type List struct {
	// Items is nil if the list has no value. A list is never empty.
	Items []functions.Item
	// TooLarge says that the list has no value because its result might not have fitted in a Kafka record.
	TooLarge bool
}

// MaxListBytes limits the size that the lists of one result have together, when they are written as JSON. That leaves
// room for the rest of the result in a Kafka record of the default size, which is 1 MiB. It also limits the values of a
// result that has arrays.
const MaxListBytes = 900_000

// Items returns the items of an aggregate that is a list. It returns nil if the list has no value, or is none.
func (r *Result) Items(i int) []functions.Item {
	if i < len(r.Lists) {
		return r.Lists[i].Items
	}
	return nil
}

// ItemsAs is Items for an aggregate with a type in sink.types, or with 0 for none. It also returns nil if any item does
// not fit the type.
func (r *Result) ItemsAs(i int, typ KeyType) []functions.Item {
	items := r.Items(i)
	if firstMisfit(items, typ) >= 0 {
		return nil
	}
	return items
}

// firstMisfit returns the index of the first item that does not fit a type, or -1. All items fit the type 0.
func firstMisfit(items []functions.Item, typ KeyType) int {
	if typ == 0 {
		return -1
	}
	return slices.IndexFunc(items, func(item functions.Item) bool { return !FitsResult(item.Number, item.Text, typ) })
}
