package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file types $key, and checks how a spec uses keys and their fields.

// keyType is the type of $key in expressions.
func (s *Source) keyType() expression.Type {
	if s.Spec.Key != "" {
		return expression.Whole
	}
	return expression.Text
}

// keyColumn gives the slot from which an expression reads $key.
func (s *Source) keyColumn(r expression.Read) int {
	if s.Spec.Key != "" {
		return s.column(metaKey, formOf(r.Type))
	}
	return s.column(metaKey, stream.Text)
}

// keyTypes are the types of $key as a group value.
func (p *Plan) keyTypes() (types []stream.KeyType) {
	for _, s := range p.Spec.Sources {
		if s.Key != "" {
			types = append(types, stream.KeyInteger)
		} else {
			types = append(types, stream.KeyText)
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// plainPath matches a path into the key or the headers that an expression can use as it is.
var plainPath = regexp.MustCompile(`^\$\w+(\.[A-Za-z_]\w*)*$`)

// checkKeyUses finds the key and headers in fields, and the whole key as event time.
func (p *Plan) checkKeyUses(s *Source) (errs spec.Errors) {
	for i, name := range s.Spec.Fields {
		if name != metaKey && !stream.IsKeyField(name) && !stream.IsHeader(name) {
			continue
		}
		at := fmt.Sprintf("%s.fields[%d]", s.Spec.Path, i)
		const message = "%s is not a field of the record value. To aggregate it, define a derived field"
		formula := name
		if !stream.IsKeyField(name) {
			formula = "number(" + name + ")"
		}
		derived := stream.GroupName(name)
		if !plainPath.MatchString(name) {
			errs = append(errs, p.Spec.Errorf(at, message+", and list that instead", name))
			continue
		}
		errs = append(errs, p.Spec.Errorf(at, message+", so write %s", name, p.Spec.Advise(
			advice.Set(s.Spec.Path+".fields", replaced(s.Spec.Fields, name, derived)), advice.Set(s.Spec.Path+".derive."+derived, formula))))
	}
	if s.Spec.Time != nil && s.Spec.Time.Field == metaKey {
		errs = append(errs, p.Spec.Errorf(s.Spec.Path+".time.field",
			"$key cannot be used directly as the event time. Use a derived field, as in `derive: {at: $key}` or "+
				"`derive: {at: number($key)}`"))
	}
	return errs
}

// ReadsKey reports whether the spec names the source's keys, or a field of them.
func (s *Source) ReadsKey() bool {
	return slices.ContainsFunc(s.columns, func(c stream.Column) bool { return c.Path == metaKey || stream.IsKeyField(c.Path) })
}

// CheckKeys compares the fields of keys that the spec names with some keys of a source. The error is
// spec.Errors.
func (p *Plan) CheckKeys(source int, keys []Schema) error {
	var errs spec.Errors
	for _, n := range p.Sources[source].needs {
		path, ok := strings.CutPrefix(n.path, stream.InKey)
		switch _, fits, found := describe(keys, path, n.form); {
		case !ok || fits || len(keys) == 0:
		case found:
			errs = append(errs, quotingSamples(keys, func(keys []Schema) spec.Error {
				typ, _, _ := describe(keys, path, n.form)
				return p.Spec.ErrorAt(n.at, n.offset, "field %s is %s, not %s", n.name, typ, want(n.form))
			}))
		default:
			hint := ""
			if near := nearestPath(fieldReference{name: path, at: n.at}, keys); near != "" {
				hint = p.Sources[source].hint(n, stream.InKey+near)
			}
			errs = append(errs, p.Spec.ErrorAt(n.at, n.offset, "the keys have no field %s%s", path, hint).About(mistake.AbsentKeyField, path))
		}
	}
	return errs.Err()
}
