package feed

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file turns the fields of a result into the values of a row.

type decoder struct {
	reader   *resultvalues.Decoder
	observer Observer
	layout   table.Layout

	// These describe the record that is being read.
	names     [][]byte
	values    []resultvalues.Value
	status    []byte
	hasStatus bool // the record has a status, so a field of that name is not one of its results

	fields *Fields // of the previous record
}

func newDecoder(cfg Config) *decoder {
	return &decoder{reader: resultvalues.NewDecoder(cfg.Registry), observer: cfg.Observer, layout: cfg.Target.Layout, fields: &Fields{}}
}

// decode sets the Fields and Values of a row. If hasStatus is set, it also returns the window_status of the record.
func (d *decoder) decode(ctx context.Context, r *kgo.Record, row *Row, hasStatus bool) (stream.Status, error) {
	d.names = d.names[:0]
	d.values = make([]resultvalues.Value, 0, len(d.fields.Names))
	d.status = nil
	d.hasStatus = hasStatus
	if err := d.reader.Each(ctx, r, d.add); err != nil {
		return 0, err
	}

	isSame := func(name []byte, previous string) bool { return string(name) == previous }
	if !slices.EqualFunc(d.names, d.fields.Names, isSame) {
		d.fields = &Fields{}
		for _, name := range d.names {
			d.fields.Names = append(d.fields.Names, string(name))
		}
	}
	row.Fields = d.fields
	row.Values = d.values
	if !hasStatus {
		return 0, nil
	}
	for _, status := range [...]stream.Status{stream.Partial, stream.Final, stream.Revised} {
		if string(d.status) == status.String() {
			return status, nil
		}
	}
	return 0, errors.New("it has no window_status, although it is in an updates topic")
}

// add takes a field of the record.
func (d *decoder) add(name []byte, v resultvalues.Value) {
	switch {
	case d.layout.DescribesWindow(string(name), v.IsString):
		return
	case d.hasStatus && string(name) == table.Status:
		d.status = v.Text
		return
	}
	if storable, isChanged := Storable(v); isChanged {
		v = storable
		d.observer.ChangedText(string(name))
	}
	d.names = append(d.names, name)
	d.values = append(d.values, v)
}
