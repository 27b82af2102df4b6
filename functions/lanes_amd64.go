//go:build !purego

package functions

import "golang.org/x/sys/cpu"

// fastest gives the arithmetic for this processor.
func fastest() *arithmetic {
	if cpu.X86.HasAVX2 && cpu.X86.HasFMA {
		return &avx2
	}
	return &portable
}

var avx2 = arithmetic{
	fold: foldAVX2, plus: plusAVX2, minus: minusAVX2, times: timesAVX2, over: overAVX2, sqrt: sqrtAVX2,
	toKeys: toKeysAVX2, exchange: exchangeAVX2,
}

func foldAVX2(to *summary, values []float64, rows, stride, columns int)
func plusAVX2(to, a, b *pairs, n int)
func minusAVX2(to, a, b *pairs, n int)
func timesAVX2(to, a, b *pairs, n int)
func overAVX2(to, a, b *pairs, n int)
func sqrtAVX2(to, a, b *pairs, n int)
func toKeysAVX2(keys []keyRow, values []float64, stride, columns int)
func exchangeAVX2(keys []keyRow, bit, first, distance, columns int)
