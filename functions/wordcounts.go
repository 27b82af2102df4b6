package functions

import (
	"encoding/binary"
	"hash/maphash"
	"math"
	"slices"
)

// This file counts distinct values that each fit in a word of 64 bits. These are numbers, and texts of nine bytes that
// all begin with the same byte. A field of unknown type reaches count_distinct as such a text if it is a number: the
// first byte says so, and the other eight are its bits.

// wordForm says how a word stands for a value.
type wordForm uint16

const (
	noForm     wordForm = iota // there is no value
	anyForm                    // the value does not fit in a word
	numberForm                 // the word has the bits of a float64
	textForm                   // textForm + b is a text that consists of the byte b and the bytes of the word
)

// wordTextLength is the length of the texts that fit in a word.
const wordTextLength = 9

// wordOf returns the form and the word of the value with a key, as keyCounts defines it.
func wordOf(key []byte, isString bool) (wordForm, uint64) {
	switch {
	case isString && len(key) == wordTextLength:
		return textForm + wordForm(key[0]), binary.LittleEndian.Uint64(key[1:])
	case !isString && len(key) == 8:
		return numberForm, binary.LittleEndian.Uint64(key)
	}
	return anyForm, 0
}

// appendKey is the reverse of wordOf.
func (f wordForm) appendKey(dst []byte, word uint64) []byte {
	if f >= textForm {
		dst = append(dst, byte(f-textForm))
	}
	return binary.LittleEndian.AppendUint64(dst, word)
}

// wordCounts keeps each distinct word and its count, in the order in which the words first appeared.
//
// Looking up a word usually means waiting for memory, either because the set is large or because it is one of many. So
// new words are only appended at first, and settle later checks a few dozen of them together, which lets the waits
// overlap. For example, the entries 7×3 9×1 become 7×3 9×1 7×1 4×1 when 7 and 4 arrive, and settle makes 7×4 9×1 4×1.
type wordCounts struct {
	entries []wordCount
	// slots is a hash table of the checked entries, with linear probing. A small set may not have one. A free slot
	// is 0. In a table of 2^k slots, the low k bits of any other hold an entry's index plus 1. The remaining bits come
	// from the word's hash, so that a search can pass over most other words without reading their entries.
	slots []uint32
	// unchecked is the number of entries at the end that may repeat earlier ones.
	unchecked int32
	// readAhead is the sum of the slots that were read only to bring them into the processor's cache.
	readAhead uint32
}

type wordCount struct {
	word uint64
	n    int64
}

const (
	// firstWords is the number of entries for which a set has memory at first.
	firstWords = 4
	// longestSearch is the number of entries from which a set needs a hash table.
	longestSearch = 64
	// mostUnchecked is the most words that are looked up together.
	mostUnchecked = 64
	// A set that is given largeBatch values at once, and has at most cachedSlots slots, is soon in the processor's cache.
	// It looks up each word immediately.
	largeBatch  = 8
	cachedSlots = 1 << 14
)

// wordSalt makes it impossible to predict which words have the same slot.
var wordSalt = maphash.String(textSeed, "words")

func hashOfWord(word uint64) uint32 { return uint32(scramble(word ^ wordSalt)) }

// count records n more occurrences of a word. batch is the number of values that are being added together.
func (w *wordCounts) count(word uint64, n int64, batch int) {
	e := wordCount{word: word, n: n}
	if batch < largeBatch || len(w.slots) > cachedSlots {
		w.appendUnchecked(e)
		return
	}
	if w.unchecked > 0 {
		w.settle()
	}
	if len(w.slots) == 0 {
		w.index()
	}
	isNew := w.insert(e, hashOfWord(word))
	if isNew && slotsFor(len(w.entries)) > len(w.slots) {
		w.index()
	}
}

func (w *wordCounts) appendUnchecked(e wordCount) {
	if len(w.entries) == cap(w.entries) || w.unchecked == mostUnchecked {
		w.settle()
		room := firstWords
		if len(w.slots) == 0 {
			room = max(len(w.entries)/4, firstWords)
		}
		w.entries = slices.Grow(w.entries, room)
	}
	w.entries = append(w.entries, e)
	w.unchecked++
}

// settle adds the counts of repeated words to their first entries, so that each word has only one.
func (w *wordCounts) settle() {
	if w.unchecked == 0 {
		return
	}
	checked := len(w.entries) - int(w.unchecked)
	w.unchecked = 0
	switch {
	case len(w.slots) == 0 && len(w.entries) < longestSearch:
		w.searchFrom(checked)
	case slotsFor(len(w.entries)) > len(w.slots):
		w.index()
	default:
		w.insertFrom(checked)
	}
}

// searchFrom checks the entries from an index on, without a hash table.
func (w *wordCounts) searchFrom(from int) {
	checked := w.entries[:from]
	for _, e := range w.entries[from:] {
		first := slices.IndexFunc(checked, func(earlier wordCount) bool { return earlier.word == e.word })
		if first < 0 {
			checked = append(checked, e)
		} else {
			checked[first].n += e.n
		}
	}
	w.entries = checked
}

// insertFrom checks the entries from an index on. The hash table must hold the earlier ones, and have room for all.
func (w *wordCounts) insertFrom(from int) {
	pending := w.entries[from:]
	w.entries = w.entries[:from] // insert overwrites only those pending entries that have already been read.
	mask := uint32(len(w.slots) - 1)
	var hashes [mostUnchecked]uint32
	for part := range slices.Chunk(pending, mostUnchecked) {
		for i, e := range part {
			hashes[i] = hashOfWord(e.word)
		}
		sum := uint32(0)
		for _, hash := range hashes[:len(part)] {
			sum += w.slots[hash&mask]
		}
		w.readAhead = sum
		for i, e := range part {
			w.insert(e, hashes[i])
		}
	}
}

// insert adds e to the entry of its word, or appends it if the word is new. The hash table must have room for it.
func (w *wordCounts) insert(e wordCount, hash uint32) (isNew bool) {
	mask := uint32(len(w.slots) - 1)
	tag := hash &^ mask
	at := hash & mask
	for w.slots[at] != 0 {
		slot := w.slots[at]
		index := slot&mask - 1
		if slot&^mask == tag && w.entries[index].word == e.word {
			w.entries[index].n += e.n
			return false
		}
		at = (at + 1) & mask
	}
	w.entries = append(w.entries, e)
	w.slots[at] = tag | uint32(len(w.entries))
	return true
}

// index builds the hash table, in the size that the entries need. If an earlier window has left memory for a larger one,
// it takes up to 16 times that size, which saves growing in small steps again.
func (w *wordCounts) index() {
	needed := slotsFor(len(w.entries))
	size := needed
	for size < 16*needed && 2*size <= cap(w.slots) {
		size *= 2
	}
	if size > cap(w.slots) {
		w.slots = make([]uint32, size)
	}
	w.slots = w.slots[:size]
	clear(w.slots)
	w.insertFrom(0)
}

// reset empties the set, and keeps its memory.
func (w *wordCounts) reset() {
	w.entries = w.entries[:0]
	w.slots = w.slots[:0]
	w.unchecked = 0
}

// mostFrequentNumber returns the smallest of the most frequent values. They must be numbers, and there must be one.
func (w *wordCounts) mostFrequentNumber() float64 {
	w.settle()
	best := w.entries[0]
	for _, e := range w.entries {
		isSmaller := math.Float64frombits(e.word) < math.Float64frombits(best.word)
		if e.n > best.n || e.n == best.n && isSmaller {
			best = e
		}
	}
	return math.Float64frombits(best.word)
}
