package records

import "math"

// This file keeps the event time of a record that where leaves out, and whose other fields cannot be read.
// Only rows move the watermark. Without this, no window would close while a topic has only records of another
// type, in which a listed field is a string.
//
// Earlier releases made no row of such a record. A replay of their checkpoints still decides as they did: a
// row that where leaves out is in no window and no session, and only committed-through and rows that pass
// make a record late. So the fingerprint has no mark for this correction.

// addLeftOut adds a row for the record at a place, which has only what where and event time need. The
// engine then finds that it does not pass. It reports false if the record is not one row with a time.
func (rs *rowDecoder) addLeftOut(place int, at int64, body []byte) bool {
	if rs.decoder.timed == nil || rs.key != nil && rs.key.of.codec == nil {
		return false
	}
	b, row, places := rs.batch, len(rs.batch.Offsets), []int{place}
	rs.rows.extend(b, row+1)
	for _, column := range b.Numbers {
		column[row] = math.NaN()
	}
	for _, column := range b.Texts {
		column[row] = nil
	}
	b.Times = append(b.Times[:row], at)
	n, _ := rs.decoder.timed.DecodeRun([][]byte{body}, row, b)
	n, _ = rs.complete(row, places[:n])
	b.Times = b.Times[:row+n]
	rs.keep(places[:n])
	return n == 1
}
