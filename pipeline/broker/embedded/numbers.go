package embedded

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// numbers gives out the ids and versions of a registry. A schema keeps its id for ever, in all subjects, and a new schema
// gets the next one. The versions of a subject count up until the whole subject is deleted permanently.
//
// These rules are part of the format of a dev folder. Releases up to 0.9.0 stored no numbers, and derive them in this way
// from every journal that they open. The rules of srfake differ between its versions.
type numbers struct {
	schemas     map[int]sr.Schema // by id
	ids         map[string]int    // by identity
	lastID      int
	lastVersion map[string]int  // by subject
	softDeleted map[string]bool // the subjects that were soft-deleted as a whole
}

func newNumbers() *numbers {
	return &numbers{schemas: map[int]sr.Schema{}, ids: map[string]int{}, lastVersion: map[string]int{}, softDeleted: map[string]bool{}}
}

// next returns the numbers of a schema that becomes a new version of a subject.
func (n *numbers) next(subject string, s sr.Schema) (id, version int) {
	return cmp.Or(n.ids[identity(s)], n.lastID+1), n.lastVersion[subject] + 1
}

// note takes account of a change that was made.
func (n *numbers) note(c change) error {
	t := c.target()
	if strings.HasPrefix(c.Path, "/subjects/") && !c.registers() && t.version == 0 {
		n.softDeleted[t.subject] = !c.erases()
	}
	if c.erases() && t.version == 0 {
		delete(n.lastVersion, t.subject)
	}
	if !c.registers() {
		return nil
	}
	s, err := c.schema()
	if err != nil {
		return err
	}
	delete(n.softDeleted, t.subject)
	n.lastVersion[t.subject] = c.Version
	n.lastID = max(n.lastID, c.ID)
	if _, known := n.schemas[c.ID]; !known {
		n.schemas[c.ID] = s
		n.ids[identity(s)] = c.ID
	}
	return nil
}

// identity is the same for schemas that differ only in the order of their references, or in the spaces and the order of
// keys in their JSON.
func identity(s sr.Schema) string {
	text := []byte(s.Schema)
	var tree any
	if s.Type != sr.TypeProtobuf && json.Unmarshal(text, &tree) == nil {
		text, _ = json.Marshal(tree) // it came from JSON
	}
	byName := func(a, b sr.SchemaReference) int { return cmp.Compare(a.Name, b.Name) }
	return fmt.Sprintf("%d %#v %s", s.Type, slices.SortedFunc(slices.Values(s.References), byName), text)
}
