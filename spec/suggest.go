package spec

import (
	"regexp"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// Suggest returns the word in known of which word is probably a misspelling, or "" if none is similar enough.
//
// Similarity is the edit distance: the number of letters to insert, delete, change or swap with a neighbour. One edit
// is allowed for every three letters of word, and at least one. Case, "_" and "-" are ignored, and an abbreviation of
// three or more letters counts as one edit. If several words are equally similar, the first one wins.
func Suggest(word string, known []string) string {
	plain := bare(word)
	best, least := "", 1+max(1, len(plain)/3)
	for _, k := range known {
		d := distance(plain, bare(k))
		if len(plain) >= 3 && strings.HasPrefix(bare(k), plain) {
			d = min(d, 1)
		}
		if d < least && d < len(plain) {
			best, least = k, d
		}
	}
	return best
}

var notInName = regexp.MustCompile("[^A-Za-z0-9_]")

// nearestName returns the Avro name that is nearest to text, or "" if none is. What is before a
// dot belongs in the namespace.
func nearestName(text string) string {
	if groupPlaceholder.MatchString(text) {
		return ""
	}
	parts := strings.FieldsFunc(text, func(c rune) bool { return c == '.' })
	for i, part := range parts {
		pieces := strings.Split(part, sizePlaceholder)
		for j, piece := range pieces {
			pieces[j] = notInName.ReplaceAllString(piece, "_")
		}
		if parts[i] = strings.Join(pieces, sizePlaceholder); part[0] >= '0' && part[0] <= '9' || pieces[0] == "" {
			parts[i] = "_" + parts[i]
		}
	}
	last := len(parts) - 1
	switch {
	case last < 0 || strings.Trim(parts[last], "_") == "":
		return ""
	case last == 0:
		return parts[0]
	}
	return parts[last] + " with sink.namespace set to " + strings.Join(parts[:last], ".")
}

func bare(word string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "").Replace(word))
}

// distance returns the optimal string alignment distance of a and b, in bytes.
func distance(a, b string) int {
	before, last := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			change := 1
			if a[i-1] == b[j-1] {
				change = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+change)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}

// AsList returns a hint to append to an error message if text looks like several values that were written as one
// string. For "mean, max" it returns "; for a list, write `["mean", "max"]`", which is valid in every syntax. For any
// other text it returns "".
func AsList(text string) string {
	values := strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ';' || c == ' ' })
	if len(values) < 2 || !strings.ContainsAny(text, ",;") {
		return ""
	}
	return "; for a list, write `" + advice.JSON.Value(values) + "`"
}
