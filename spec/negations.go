package spec

import "regexp"

// tagBeforeValue matches the text before a value if it ends with YAML's tag "!", which only says that a string follows.
var tagBeforeValue = regexp.MustCompile(`[\s\[,]![ \t]+$`)

// DroppedNegations finds the expressions that are written like "where: ! done" in YAML, which means "where: done". They
// are not errors, because earlier releases ran such specs. It is meant for aggrun's own commands, and may change.
func (p Pipeline) DroppedNegations() (found Errors) {
	if p.origins == nil {
		return nil
	}
	for path, text := range p.expressions() {
		x := p.origins.excerpts[p.path(path)]
		if x.from != nil && tagBeforeValue.MatchString(x.lines[:x.from[0]]) {
			found = append(found, p.Errorf(path, "YAML drops the ! before this expression, so nothing is negated. %s",
				quotingHint("!"+text, true)))
		}
	}
	return found
}
