package expression

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/mistake"
)

// Error is one mistake in an expression. It says what is wrong, and what is
// allowed.
type Error struct {
	Offset int // in bytes of the source, at most its length
	Msg    string

	mistake mistake.Mistake
}

func (e *Error) Error() string { return e.Msg }

// Mistake returns the kind and the subject of e.
func (e *Error) Mistake() mistake.Mistake { return e.mistake }

// Errors are all mistakes that are found at once, by offset. Parse and Check return
// errors of this type, which are never empty.
type Errors []*Error

func (e Errors) Error() string {
	texts := make([]string, len(e))
	for i, one := range e {
		texts[i] = one.Msg
	}
	return strings.Join(texts, "; ")
}

// Unwrap returns the mistakes for errors.Is and errors.As.
func (e Errors) Unwrap() []error {
	all := make([]error, len(e))
	for i, one := range e {
		all[i] = one
	}
	return all
}

// add notes a mistake. Only the first mistake at an offset is kept, because later
// ones there follow from it.
func (e *Errors) add(offset int, format string, args ...any) {
	e.addError(&Error{Offset: offset, Msg: fmt.Sprintf(format, args...)})
}

func (e *Errors) addError(added *Error) {
	if !slices.ContainsFunc(*e, func(o *Error) bool { return o.Offset == added.Offset }) {
		*e = append(*e, added)
	}
}

// err returns the mistakes in order, or nil if there are none.
func (e Errors) err() error {
	if len(e) == 0 {
		return nil
	}
	slices.SortFunc(e, func(a, b *Error) int { return cmp.Compare(a.Offset, b.Offset) })
	return e
}
