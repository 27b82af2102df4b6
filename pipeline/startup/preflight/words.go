package preflight

import (
	"regexp"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file writes the recurring parts of messages.

// mostListed is the number of names that a message lists before it only counts the rest.
const mostListed = 8

// named writes names after their noun, as in "topic a" or "topics a, b".
func named(noun string, names []string) string {
	return words.Noun(len(names), noun) + " " + words.List(names, mostListed)
}

var ordinaryWord = regexp.MustCompile(`^[a-z]+ `)

// sentence turns the text of an error into a sentence. A name at its beginning, such as max_replay, keeps its case.
func sentence(text string) string {
	if ordinaryWord.MatchString(text) && !strings.HasPrefix(text, "aggrun ") {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return words.Stop(text)
}
