// Package nonfinite recognizes NaN and the infinities, which JSON does not have and programs write all the same. In
// records, they are all missing values. In lookup tables only NaN is, because an infinity is the bound of an open range.
package nonfinite

import "bytes"

// spellings count in any case and with any sign. They are those of Python, Java, Go, Prometheus,
// C and .NET. Microsoft's C library writes those with brackets and those with #.
var spellings = []string{"nan", "inf", "infinity", "∞", "nan(ind)", "nan(snan)", "1.#inf", "1.#ind", "1.#qnan"}

// IsWord reports whether a word is NaN or an infinity.
func IsWord(word []byte) bool {
	if len(word) > 0 && (word[0] == '-' || word[0] == '+') {
		word = word[1:]
	}
	if len(word) > 2 && word[2] == '#' { // padded with zeros to the precision
		word = bytes.TrimRight(word, "0")
	} else if len(word) == 0 || word[0]-'0' < 10 {
		return false
	}
	for _, none := range spellings {
		if len(word) == len(none) && bytes.EqualFold(word, []byte(none)) {
			return true
		}
	}
	return false
}

// WordEnd returns where the value without quotes ends that begins at b[at].
func WordEnd(b []byte, at int) int {
	for at < len(b) && b[at] > ' ' && b[at] != ',' && b[at] != '}' && b[at] != ']' {
		at++
	}
	return at
}

// Strict returns a copy of a text with null for each NaN and infinity that has no quotes, so that any parser of JSON
// reads it.
func Strict(text []byte) []byte {
	return replace(text, func([]byte) string { return "null" })
}

// StrictTable is like Strict, but puts an infinity in quotes, so that a lookup table reads it as it does in a CSV file.
func StrictTable(text []byte) []byte {
	return replace(text, func(word []byte) string {
		isInfinite := bytes.Contains(bytes.ToLower(word), []byte("inf")) || bytes.HasSuffix(word, []byte("∞"))
		switch {
		case !isInfinite:
			return "null"
		case word[0] == '-':
			return `"-Infinity"`
		}
		return `"Infinity"`
	})
}

func replace(text []byte, with func(word []byte) string) (strict []byte) {
	copied := 0
	for at := 0; at < len(text); {
		switch from := at; text[at] {
		case '"':
			at = stringEnd(text, from+1)
		case '{', '}', '[', ']', ',', ':', ' ', '\n', '\r', '\t':
			at++
		default:
			at = WordEnd(text, from+1)
			if IsWord(text[from:at]) {
				strict = append(strict, text[copied:from]...)
				strict = append(strict, with(text[from:at])...)
				copied = at
			}
		}
	}
	return append(strict, text[copied:]...)
}

// stringEnd returns the place after the closing quote of the string whose content begins at b[at].
func stringEnd(b []byte, at int) int {
	for at < len(b) && b[at] != '"' {
		if b[at] == '\\' {
			at++
		}
		at++
	}
	return at + 1
}
