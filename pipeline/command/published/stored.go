package published

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file puts lists of records into the spool, and takes them out again.

// store returns the place 0 for an empty list.
func (all *Results) store(list []*kgo.Record) (Place, error) {
	if len(list) == 0 {
		return 0, nil
	}
	it := &all.item
	*it = (*it)[:0]
	for _, r := range list {
		it.PutInt(all.indexOf(r.Topic))
		it.PutInt(int64(r.Partition))
		it.PutInt(r.Offset)
		it.PutBytes(r.Key)
		it.PutBytes(r.Value)
		it.PutInt(int64(len(r.Headers)))
		for _, h := range r.Headers {
			it.PutInt(all.indexOf(h.Key))
			it.PutBytes(h.Value)
		}
	}
	return all.spool.Add(*it)
}

func (all *Results) indexOf(name string) int64 {
	i, isKnown := all.nameIndex[name]
	if !isKnown {
		i = int64(len(all.names))
		all.names = append(all.names, strings.Clone(name))
		all.nameIndex[all.names[i]] = i
	}
	return i
}

// load returns the records without their timestamps.
func (all *Results) load(at Place) (list []*kgo.Record, err error) {
	if at == 0 {
		return nil, nil
	}
	stored, err := all.spool.Get(at)
	if err != nil {
		return nil, err
	}
	for it := Item(stored); len(it) > 0; {
		r := &kgo.Record{}
		r.Topic = all.names[it.TakeInt()]
		r.Partition = int32(it.TakeInt())
		r.Offset = it.TakeInt()
		r.Key = it.TakeBytes()
		r.Value = it.TakeBytes()
		r.Headers = make([]kgo.RecordHeader, it.TakeInt())
		for i := range r.Headers {
			r.Headers[i].Key = all.names[it.TakeInt()]
			r.Headers[i].Value = it.TakeBytes()
		}
		list = append(list, r)
	}
	return list, nil
}
