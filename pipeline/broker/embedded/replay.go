package embedded

// This file makes a registry from its journal.

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// replay fills an empty registry. If the journal has registrations without numbers, it is written again with them.
func (r *registry) replay() error {
	j := r.journal
	if err := j.read(); err != nil {
		return err
	}
	failure := func(i int, err error) error {
		return fmt.Errorf("%s: change %d, %s %s: %w", j.path, i+1, j.changes[i].Method, j.changes[i].Path, err)
	}
	migrates := slices.ContainsFunc(j.changes, change.lacksNumbers)
	for i := range j.changes {
		if err := r.number(&j.changes[i]); err != nil {
			return failure(i, err)
		}
	}
	for i, isErased := range erased(j.changes) {
		if isErased {
			continue
		}
		if err := r.restore(j.changes[i]); err != nil {
			return failure(i, err)
		}
	}
	if migrates {
		return j.write()
	}
	return nil
}

func (c change) lacksNumbers() bool { return c.registers() && c.ID == 0 }

// number notes a stored change, after giving it any numbers that it lacks.
func (r *registry) number(c *change) error {
	if c.lacksNumbers() {
		s, err := c.schema()
		if err != nil {
			return err
		}
		c.ID, c.Version = r.numbers.next(c.target().subject, s)
	}
	return r.numbers.note(*c)
}

// erased says of each change whether it is a permanent deletion, or is undone by a later one. Leaving these out has the
// effect of the deletions, some of which srfake once accepted and would now refuse.
func erased(changes []change) []bool {
	found := make([]bool, len(changes))
	gone := map[target]bool{}
	for i, c := range slices.Backward(changes) {
		t := c.target()
		if c.erases() {
			gone[t] = true
		}
		found[i] = gone[t] || gone[target{subject: t.subject}]
	}
	return found
}

// restore applies a stored change to the store.
func (r *registry) restore(c change) error {
	if !c.registers() {
		// A deletion may fail, because stored journals also delete what was already deleted.
		if a := c.do(r.fake); !a.ok() && c.Method != http.MethodDelete {
			return errors.New(a.body.String())
		}
		return nil
	}
	s, err := c.schema()
	if err != nil {
		return err
	}
	if _, missing := r.references(s, nil); missing == nil {
		return r.seed(c, s)
	}
	return nil // What it refers to is erased, which was only possible once this version had been deleted, too.
}
