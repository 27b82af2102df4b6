package scan

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// BenchmarkScan reads records of ten doubles, half of them of 16 to 17 digits, and the time.
func BenchmarkScan(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	paths := []string{"time"}
	for i := range 10 {
		paths = append(paths, fmt.Sprintf("value%d", i))
	}
	var records [256][]byte
	size := 0
	for i := range records {
		record := fmt.Appendf(nil, `{"time":%.3f`, 1.7e9+float64(i)/10)
		for field := range 10 {
			format := `,"value%d":%.3f`
			if field%2 == 0 {
				format = `,"value%d":%v`
			}
			record = fmt.Appendf(record, format, field, 100*r.Float64())
		}
		records[i] = append(record, '}')
		size += len(records[i])
	}
	s := Envelope{}.New(paths, nil)
	b.ReportAllocs()
	b.SetBytes(int64(size / len(records)))
	for i := 0; b.Loop(); i = (i + 1) % len(records) {
		if _, err := s.Scan(records[i]); err != nil {
			b.Fatal(err)
		}
	}
}
