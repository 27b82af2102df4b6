package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file writes lists and numbers for messages.

// list joins names, and shortens a long list.
func list(names []string) string { return words.List(names, 8) }

// without returns the names that are not among others, each once.
func without(names, others []string) (left []string) {
	seen := map[string]bool{}
	for _, name := range others {
		seen[name] = true
	}
	for _, name := range names {
		if !seen[name] {
			left, seen[name] = append(left, name), true
		}
	}
	return left
}

func sorted(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// about rounds a large number.
func about(n int64) string {
	switch {
	case n >= 1e9:
		return fmt.Sprintf("%.1f billion", float64(n)/1e9)
	case n >= 1e6:
		return fmt.Sprintf("%.1f million", float64(n)/1e6)
	}
	return fmt.Sprint(n)
}

// shortened returns the beginning of a long value, such as a list.
func shortened(value string) string {
	const most = 60
	if runes := []rune(value); len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return value
}
