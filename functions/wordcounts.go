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
// new words are only appended at first, and settle later checks many of them together. For example, the words 7×3 9×1
// become 7×3 9×1 7 4 when 7 and 4 arrive, and settle makes 7×4 9×1 4×1.
//
// A pipeline can have hundreds of thousands of sets, in which most words occur once. So a word takes little more than
// its eight bytes: repeats are counted in a byte, and a small set that gets new words one by one has no hash table.
type wordCounts struct {
	words []uint64
	// unchecked is the number of words at the end that may repeat earlier ones. Each of them stands for one occurrence.
	unchecked int32
	// readAhead is the sum of the slots that were read only to bring them into the processor's cache.
	readAhead uint32
	// slots is a hash table of the checked words, with linear probing, or is empty. A free slot is 0. In a table of 2^k
	// slots, the low k bits of any other hold a word's index plus 1. The remaining bits come from the word's hash, so
	// that a search can pass over most other words without reading them.
	slots   []uint32
	repeats repeats
}

const (
	// firstWords is the number of words for which a set has memory at first.
	firstWords = 4
	// longestSearch is the most words that are compared with each other, instead of being hashed.
	longestSearch = 32
	// mostWithoutTable is the number of words beyond which a set needs a hash table of its own.
	mostWithoutTable = 1 << 10
	// mostUnchecked is the most words that are looked up together in that table.
	mostUnchecked = 64
	// mostAppended is the largest count of a merged or restored word for which the word is appended that often. A
	// larger one needs a hash table.
	mostAppended = 4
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
	if n <= mostAppended && (batch < largeBatch || len(w.slots) > cachedSlots) {
		for range n {
			w.appendUnchecked(word)
		}
		return
	}
	if w.unchecked > 0 {
		w.settle()
	}
	if len(w.slots) == 0 {
		w.index()
	}
	index, isNew := w.findOrAdd(word, hashOfWord(word))
	if !isNew {
		w.repeats.add(index, n)
		return
	}
	if n > 1 {
		w.repeats.add(index, n-1)
	}
	if slotsFor(len(w.words)) > len(w.slots) {
		w.index()
	}
}

// countOf returns how often the word with an index has occurred. That is 1 for an unchecked word.
func (w *wordCounts) countOf(index int) int64 { return 1 + w.repeats.of(index) }

func (w *wordCounts) appendUnchecked(word uint64) {
	if len(w.words) == cap(w.words) || w.unchecked == mostUnchecked && len(w.slots) > 0 {
		w.makeRoom()
	}
	w.words = append(w.words, word)
	w.unchecked++
}

// makeRoom settles the set, and ensures that further words can be appended.
func (w *wordCounts) makeRoom() {
	w.settle()
	n := len(w.words)
	if len(w.slots) > 0 {
		w.words = slices.Grow(w.words, firstWords)
		return
	}
	// Without a table, settle takes time for all words, so there has to be room for many before the next one.
	if nearlyFull := cap(w.words)-n < max(n/4, firstWords); nearlyFull {
		room := max(n/2, min(n, longestSearch), firstWords) // A tiny set doubles, which saves allocations.
		w.words = append(slices.Grow([]uint64(nil), n+room), w.words...)
	}
}

// settle counts repeated words at their first places, so that each word is there only once.
func (w *wordCounts) settle() {
	if w.unchecked == 0 {
		return
	}
	checked := len(w.words) - int(w.unchecked)
	w.unchecked = 0
	switch {
	case len(w.slots) == 0 && len(w.words) <= longestSearch:
		w.searchFrom(checked)
	case len(w.slots) == 0 && len(w.words) <= mostWithoutTable:
		before := len(w.words)
		w.settleSmall()
		// A set that hardly grows would check all its words again and again.
		mostlyRepeats := before-len(w.words) > max((before-checked)/2, firstWords)
		if mostlyRepeats {
			w.index()
		}
	case slotsFor(len(w.words)) > len(w.slots):
		w.index()
	default:
		w.insertFrom(checked)
	}
}

// searchFrom checks the words from an index on, without a hash table.
func (w *wordCounts) searchFrom(from int) {
	kept := w.words[:from]
	for _, word := range w.words[from:] {
		if first := slices.Index(kept, word); first >= 0 {
			w.repeats.add(first, 1)
		} else {
			kept = append(kept, word)
		}
	}
	w.words = kept
}

// settleSmall checks all words with a hash table on the stack. A slot holds a word's index plus 1, or 0 if it is free.
func (w *wordCounts) settleSmall() {
	var slots [4 * mostWithoutTable]uint16
	const mask = uint32(len(slots) - 1)
	kept := w.words[:0]
	for _, word := range w.words {
		at := hashOfWord(word) & mask
		for slots[at] != 0 && kept[slots[at]-1] != word {
			at = (at + 1) & mask
		}
		if slots[at] != 0 {
			w.repeats.add(int(slots[at]-1), 1)
			continue
		}
		kept = append(kept, word)
		slots[at] = uint16(len(kept))
	}
	w.words = kept
}

// insertFrom checks the words from an index on. The hash table must hold the earlier ones, and have room for all.
func (w *wordCounts) insertFrom(from int) {
	pending := w.words[from:]
	w.words = w.words[:from] // findOrAdd overwrites only those pending words that have already been read.
	mask := uint32(len(w.slots) - 1)
	var hashes [mostUnchecked]uint32
	for part := range slices.Chunk(pending, mostUnchecked) {
		for i, word := range part {
			hashes[i] = hashOfWord(word)
		}
		sum := uint32(0)
		for _, hash := range hashes[:len(part)] {
			sum += w.slots[hash&mask]
		}
		w.readAhead = sum
		for i, word := range part {
			if index, isNew := w.findOrAdd(word, hashes[i]); !isNew {
				w.repeats.add(index, 1)
			}
		}
	}
}

// findOrAdd returns the index of a word, and appends the word if it is new. The hash table must have room for it.
func (w *wordCounts) findOrAdd(word uint64, hash uint32) (index int, isNew bool) {
	mask := uint32(len(w.slots) - 1)
	tag := hash &^ mask
	at := hash & mask
	for w.slots[at] != 0 {
		slot := w.slots[at]
		index = int(slot&mask - 1)
		if slot&^mask == tag && w.words[index] == word {
			return index, false
		}
		at = (at + 1) & mask
	}
	w.words = append(w.words, word)
	w.slots[at] = tag | uint32(len(w.words))
	return len(w.words) - 1, true
}

// index builds the hash table, in the size that the words need. If an earlier window has left memory for a larger one,
// it takes up to 16 times that size, which saves growing in small steps again.
func (w *wordCounts) index() {
	needed := slotsFor(len(w.words))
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
	w.words = w.words[:0]
	w.slots = w.slots[:0]
	w.unchecked = 0
	w.repeats.reset()
}

// mostFrequentNumber returns the smallest of the most frequent values. They must be numbers, and there must be one.
func (w *wordCounts) mostFrequentNumber() float64 {
	w.settle()
	var best float64
	var most int64
	for i, word := range w.words {
		x, n := math.Float64frombits(word), w.countOf(i)
		if n > most || n == most && x < best {
			best = x
			most = n
		}
	}
	return best
}
