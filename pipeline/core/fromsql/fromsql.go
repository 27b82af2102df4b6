// Package fromsql translates an expression that was typed as SQL into the expression language, for error messages. aggrun
// never runs a translation by itself, because SQL's dialects disagree about division, casts and NULL. The planner asks
// for one after it has refused an expression, checks that it compiles, and shows it to the user:
//
//	shop IN ('a', 'b') AND note IS NULL  ->  shop in ["a", "b"] && note == nil
//
// A translation has the value that the SQL has, also for NULL. Where that depends on the dialect, or on types that only
// the records have, its notes say what it does. People mix both languages, so aggrun's own operators are understood too.
package fromsql

import (
	"fmt"
	"slices"
)

// maxBytes bounds a source and its translation. It is the longest expression that aggrun accepts.
const maxBytes = 4 << 10

// Translation is one reading of an expression that uses SQL.
type Translation struct {
	Habit  string // the first thing in the source that is SQL, such as CASE
	Offset int    // of Habit, in bytes
	// Doubtful is set if the only habit is ||, which is an operator of aggrun too.
	Doubtful bool

	Text    string   // the expression; "" if Refusal is set
	Notes   []string // sentences that say where Text may differ from the SQL
	Refusal string   // a sentence that says why there is no translation, and what to do instead
}

// Objection says what is wrong with the Habit, in words that follow it. Operators for bits are not only SQL's.
func (t Translation) Objection() string {
	if t.Habit == "&" {
		return "is not supported, but arithmetic can read bits"
	}
	return "is SQL, which aggrun does not accept"
}

// Results returns the name under which a result has the value of a call such as sum(x), or "" if it has none.
type Results func(call string) string

// Translate returns the readings of src, the most likely one first. It returns none if src has no SQL, or is neither
// language. results is nil unless src is an expression over the names of a result, like having.
func Translate(src string, results Results) (all []Translation) {
	tokens, ok := tokenize(src)
	if !ok || len(src) > maxBytes {
		return nil
	}
	for _, r := range readings {
		p := parser{reading: r, tokens: tokens, results: results}
		t, ok := p.translate()
		isNew := !slices.ContainsFunc(all, func(other Translation) bool { return other.Text == t.Text })
		if ok && isNew {
			all = append(all, t)
		}
	}
	return all
}

// reading decides what the text alone leaves open.
type reading struct {
	pipesAreOr   bool // || means or, as in aggrun and MySQL
	castsNumbers bool // the fields that are cast to numbers are numbers already, so number(x) would not compile

	bitsAreConditions bool // status & 4 is true if the bit is set, as in C and MySQL
}

var readings = []reading{
	{}, {castsNumbers: true}, {pipesAreOr: true}, {castsNumbers: true, pipesAreOr: true},
	{bitsAreConditions: true}, {bitsAreConditions: true, pipesAreOr: true},
}

// parser translates while it reads. After a failure it sees only the end of the source, so that every loop ends.
type parser struct {
	reading
	results Results
	tokens  []token // the last one is the end
	next    int     // index in tokens
	failed  bool

	out        Translation
	joinsText  bool // a || has an operand that is known to be text
	otherHabit bool // there is a habit other than ||
}

func (p *parser) translate() (Translation, bool) {
	whole := p.expression()
	if at := p.peek(); p.accept("AS") {
		p.habit(at, "AS")
		p.note("AS %s is left out, because only a key under aggregates or derive gives a name.", p.take().text)
	}
	if p.peek().kind != end {
		p.fail()
	}
	p.out.Doubtful = !p.otherHabit
	if p.out.Refusal != "" {
		p.out.Notes = nil
		return p.out, p.otherHabit
	}
	p.out.Text = whole.text
	return p.out, !p.failed && (p.otherHabit || p.joinsText)
}

// habit notes something that is SQL.
func (p *parser) habit(at token, name string) {
	if p.failed {
		return
	}
	if p.out.Habit == "" || at.offset < p.out.Offset {
		p.out.Habit = name
		p.out.Offset = at.offset
	}
	p.otherHabit = p.otherHabit || name != "||"
}

func (p *parser) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.out.Notes, text) {
		p.out.Notes = append(p.out.Notes, text)
	}
}

// fail gives up on a source that this package does not understand.
func (p *parser) fail() term {
	p.failed = true
	p.next = len(p.tokens) - 1
	return term{}
}

// refuse gives up on SQL that has no faithful translation, and says why.
func (p *parser) refuse(at token, name, format string, args ...any) term {
	if !p.failed {
		p.out = Translation{Refusal: fmt.Sprintf(format, args...)}
		p.habit(at, name)
	}
	return p.fail()
}

func (p *parser) peek() token { return p.ahead(0) }

func (p *parser) ahead(n int) token { return p.tokens[min(p.next+n, len(p.tokens)-1)] }

func (p *parser) take() token {
	t := p.peek()
	if t.kind == end {
		p.fail()
		return t
	}
	p.next++
	return t
}

// accept takes the next tokens if they are the given keywords or symbols.
func (p *parser) accept(words ...string) bool {
	for i, word := range words {
		if !p.ahead(i).is(word) {
			return false
		}
	}
	p.next += len(words)
	return true
}

func (p *parser) expect(words ...string) {
	if !p.accept(words...) {
		p.fail()
	}
}

// keyword accepts a word that aggrun has too, but only in lower case.
func (p *parser) keyword(word string) bool {
	at := p.peek()
	if !p.accept(word) {
		return false
	}
	if at.text != word {
		p.habit(at, at.text)
	}
	return true
}
