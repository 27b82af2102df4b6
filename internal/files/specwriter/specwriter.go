// Package specwriter writes a spec as YAML with comments, for `aggrun init` and `aggrun import`. A caller builds a Spec from
// top to bottom with methods such as Comment, Set and In.
//
// The names in such a spec come from topics and from the files of other programs, so they can contain any character.
// Scalar quotes them, and comments show them escaped, so that a name can never break out of its line and become a
// setting.
package specwriter

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
)

// width is where comments and lists are wrapped.
const width = 100

// Spec is a spec that is being written, from top to bottom.
type Spec struct {
	text   strings.Builder
	indent string
	item   bool // the next setting begins an item of a list
}

// String returns what was written.
func (s *Spec) String() string { return s.text.String() }

// Comment writes a paragraph of comment.
func (s *Spec) Comment(format string, args ...any) {
	line := s.indent + "#"
	for i, word := range strings.Split(words.Escaped(fmt.Sprintf(format, args...)), " ") {
		if i > 0 && len(line)+1+len(word) > width {
			s.text.WriteString(line + "\n")
			line = s.indent + "#"
		}
		line += " " + word
	}
	s.text.WriteString(strings.TrimRight(line, " ") + "\n")
}

// Set writes a setting. value is YAML already.
func (s *Spec) Set(key, value string) {
	indent := s.indent
	if s.item {
		indent, s.item = indent[2:]+"- ", false
	}
	s.text.WriteString(strings.TrimRight(indent+Scalar(key)+": "+value, " ") + "\n")
}

// Offer writes a setting that counts once its # is removed.
func (s *Spec) Offer(key, value string) {
	s.text.WriteString(s.indent + "# " + Scalar(key) + ": " + value + "\n")
}

// OfferList is like Offer for a list of strings. It uses one line, so that there is only one # to remove.
func (s *Spec) OfferList(key string, values []string) {
	scalars := make([]string, len(values))
	for i, v := range values {
		scalars[i] = Scalar(v)
	}
	s.Offer(key, "["+strings.Join(scalars, ", ")+"]")
}

// SetList writes a list of strings, on several lines if it is long.
func (s *Spec) SetList(key string, values []string) {
	var text strings.Builder
	column := len(s.indent) + len(key) + len(": [")
	for i, v := range values {
		switch v = Scalar(v); {
		case i == 0:
		case column+len(", ")+len(v) >= width:
			text.WriteString(",\n" + s.indent + "  ")
			column = len(s.indent) + 2
		default:
			text.WriteString(", ")
			column += len(", ")
		}
		text.WriteString(v)
		column += len(v)
	}
	s.Set(key, "["+text.String()+"]")
}

// SetMap writes a mapping of strings, in the order of its pairs.
func (s *Spec) SetMap(key string, pairs [][2]string) {
	s.In(key, func() {
		for _, p := range pairs {
			s.Set(p[0], Scalar(p[1]))
		}
	})
}

// In writes a mapping or a list, whose content comes from write.
func (s *Spec) In(key string, write func()) {
	s.Set(key, "")
	s.nested(write)
}

// Item writes a mapping as an item of a list.
func (s *Spec) Item(write func()) {
	s.item = true
	s.nested(write)
}

func (s *Spec) nested(write func()) {
	s.indent += "  "
	write()
	s.indent = s.indent[2:]
}

var (
	plain   = regexp.MustCompile(`^[A-Za-z_$][A-Za-z0-9_.$-]*$`)
	keyword = regexp.MustCompile(`^(?i:y|n|yes|no|on|off|true|false|null|nan|inf|_[0-9_.].*)$`)
)

// Scalar returns a string in YAML. Go's escapes are all YAML's too.
func Scalar(s string) string {
	if plain.MatchString(s) && !keyword.MatchString(s) {
		return s
	}
	return strconv.Quote(strings.ToValidUTF8(s, "\ufffd"))
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// maxName leaves room for what is added to a pipeline's name in those of its topics.
const maxName = 200

// PipelineName returns the name of a pipeline that is nearest to that of a topic.
func PipelineName(topic string) string {
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(topic[:min(len(topic), maxName)]), "-"), "-")
	if name == "" || name[0] < 'a' {
		name = strings.TrimSuffix("topic-"+name, "-")
	}
	return name
}

// Unique returns name, or name with a number after sep if it is taken. The result is taken from then on.
func Unique(name, sep string, taken map[string]bool) string {
	free := name
	for n := 2; taken[free]; n++ {
		free = name + sep + strconv.Itoa(n)
	}
	taken[free] = true
	return free
}
