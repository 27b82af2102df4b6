package join

import (
	"fmt"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/report/words"
)

// Mistake says what is wrong with a row of a table.
type Mistake struct {
	Row int
	Msg string
}

// mistakes keeps the first few mistakes and counts the others, because a wrong column has one in every row.
type mistakes struct {
	first []Mistake
	more  int
}

const mostMistakes = 3

func (m *mistakes) add(row int, format string, args ...any) {
	if len(m.first) == mostMistakes {
		m.more++
		return
	}
	m.first = append(m.first, Mistake{row, fmt.Sprintf(format, args...)})
}

// list returns the mistakes, once all have been added.
func (m *mistakes) list() []Mistake {
	if m.more > 0 {
		m.first[mostMistakes-1].Msg += fmt.Sprintf(" (%s not shown)", words.Plural(m.more, "more mistake"))
	}
	return m.first
}

type built[T any] struct {
	value T
	wrong []Mistake
}

// shared builds a value once for each table and key, and returns it with the mistakes that were found.
func shared[T any](t *lookup.Table, key string, build func(*mistakes) T) (T, []Mistake) {
	b := lookup.Shared(t, key, func() built[T] {
		var wrong mistakes
		value := build(&wrong)
		return built[T]{value, wrong.list()}
	})
	return b.value, b.wrong
}
