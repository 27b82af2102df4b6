package spec

import "regexp"

// tagBeforeValue matches the text before a value if it ends with YAML's tag "!", which only says that a string follows.
var tagBeforeValue = regexp.MustCompile(`[\s\[,]![ \t]+$`)

// reportDroppedNegations reports the expressions that are written like "where: ! done" in YAML, which means "where: done".
func (o *origins) reportDroppedNegations(s *Spec, r *report) {
	for _, p := range s.Pipelines {
		for path, text := range p.expressions() {
			full := p.path(path)
			x := o.excerpts[full]
			if x.from != nil && tagBeforeValue.MatchString(x.lines[:x.from[0]]) {
				r.add(o.at[full], full, "YAML drops the ! before this expression, so nothing would be negated. %s",
					quotingHint("!"+text, true))
			}
		}
	}
}
