package preflight

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file guesses which topic a name with a typo stands for.

// missingTopic returns the error of a topic that a source names, and that is not in the list.
func (c *check) missingTopic(a *Topic, list kadm.TopicDetails) error {
	const text = "topic %s does not exist"
	source := c.source(a)
	near, i := nearTopic(a.Name, list), slices.Index(source.Topics, a.Name)
	if near == "" || i < 0 || a.deleted || slices.Contains(source.Topics, near) {
		return stopf(finding.TopicMissing, "", text+". Check the spelling, or create it", a.Name)
	}
	edit := advice.Set(source.Path+".topics", near)
	if len(source.Topics) > 1 {
		edit.Value = slices.Replace(slices.Clone(source.Topics), i, i+1, near)
	}
	return stopf(finding.TopicMissing, "", text+"; did you mean %s? If so, write %s. Otherwise, create it", a.Name, near, c.plan.Spec.Advise(edit))
}

// didYouMean returns a question that names a topic which one of some names or globs nearly matches, or "".
func didYouMean(names []string, list kadm.TopicDetails) string {
	for _, name := range names {
		if near := nearTopic(name, list); near != "" {
			return "; did you mean " + near + "?"
		}
	}
	return ""
}

// nearTopic also allows for one wrong letter in a word: the topic is known to be missing, so a guess costs little.
func nearTopic(name string, list kadm.TopicDetails) string {
	known := list.Names()
	if near := Misspelled(name, known); near != "" {
		return near
	}
	for i := range name {
		if !isWord(name[max(i-2, 0):i+1]) && !isWord(name[i:min(i+3, len(name))]) {
			continue
		}
		if k := slices.IndexFunc(known, func(k string) bool { return stream.GlobMatches(name[:i]+"[a-z]"+name[i+1:], k) }); k >= 0 {
			return known[k]
		}
	}
	return ""
}

func isWord(text string) bool {
	return len(text) == 3 && !strings.ContainsFunc(text, func(c rune) bool { return c < 'a' || c > 'z' })
}

// Misspelled returns the known name that a name, or the beginning of a glob, seems to be a slip for:
// a letter is missing, doubled or swapped. Names that differ in a digit or in one letter for another are
// usually siblings, such as mount-a and mount-b.
func Misspelled(name string, known []string) string {
	plain := strings.NewReplacer("_", "-", ".", "-")
	text := plain.Replace(strings.ToLower(name))
	for _, k := range known {
		other := plain.Replace(strings.ToLower(k))
		for i := range text {
			letter := text[i] < '0' || text[i] > '9'
			slips := []string{text, text[:i] + text[i+1:], text[:i] + "[^0-9]" + text[i:], text + "[a-z]"}
			if i+1 < len(text) {
				slips = append(slips, text[:i]+text[i+1:i+2]+text[i:i+1]+text[i+2:])
			}
			if letter && len(text) > 3 && k != name && slices.ContainsFunc(slips, func(slip string) bool { return stream.GlobMatches(slip, other) }) {
				return k
			}
		}
	}
	return ""
}
