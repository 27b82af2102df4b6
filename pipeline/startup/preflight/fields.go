package preflight

import (
	"context"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file compares a spec with topics that may hold several record types. Whether a pipeline starts
// must not depend on the type that came last. So a name is an error only if no version of a topic's
// subject has it. If a topic has no subject, nothing lists its types, and such a name gives a warning.

// checkFields refuses fields that the spec names, but that no topic has, or that have an unsuitable
// type. It only warns of names that have no effect.
func (c *check) checkFields(ctx context.Context) error {
	all := c.report.Topics.where(func(a *Topic) bool { return a.unwrapped })
	latest := make([][]planner.Schema, len(c.plan.Spec.Sources))
	for _, a := range all {
		for _, s := range a.Schemas {
			latest[a.Source] = append(latest[a.Source], described{s})
		}
	}
	if err := c.plan.CheckNames(bySource(latest)); err != nil && c.Selects == nil { // Other topics may have these names.
		f := finding.New(finding.NameUnused, "Some names in fields, map, without, missing or exclude_fields have no effect")
		c.warnAtEach(f.With("missing", err), err, spelling(err))
	}
	if err := c.plan.CheckExpected(bySource(latest)); err != nil {
		c.warnAtEach(finding.New(finding.UnexpectedValues, "A condition in expect does not fit the schema"), err, "")
	}
	if err := c.plan.UnreadLookups(); err != nil {
		c.warnAtEach(finding.New(finding.NameUnused, "A lookup table has no effect").Keyed("lookup"), err, "")
	}
	if c.plan.CheckFields(bySource(latest)) == nil {
		return nil
	}
	listed, err := withVersions(ctx, c, all, latest)
	if err == nil {
		err = c.plan.CheckFields(bySource(listed))
	}
	switch {
	case err == nil:
		c.warnOfNewestSchemas(ctx, latest, listed)
	case cluster.IsUserError(err) && (c.Joined || len(c.report.Topics.Transient()) > 0):
		f := finding.New(finding.FieldNotSeen, "The topics that are currently being read do not match the spec")
		c.warnAtEach(f.With("missing", err), err, "")
	case cluster.IsUserError(err) && c.Selects != nil:
		return c.checkFieldsOfAll(ctx)
	default:
		return c.refuse(finding.FieldMissing, "", err)
	}
	return nil
}

// checkFieldsOfAll is for a field that the selected topics lack. Only the other topics can tell it from a misspelled one.
func (c *check) checkFieldsOfAll(ctx context.Context) error {
	known := c.Known
	known.Selects = nil
	known.Memory = nil
	whole, err := Check(ctx, c.plan, c.cluster, c.schemas, known)
	if slices.ContainsFunc(whole.Findings, func(f finding.Finding) bool { return f.Code == finding.FieldMissing }) {
		c.report.Refusal = whole.Refusal
	}
	return err
}

// warnOfNewestSchemas reports the fields that only older schemas have, or may have. listed is from withVersions.
func (c *check) warnOfNewestSchemas(ctx context.Context, latest, listed [][]planner.Schema) {
	newest := make([][]planner.Schema, len(latest))
	for source := range latest {
		newest[source] = withOtherKinds(latest[source], listed[source])
	}
	expectsKey := c.expectsKey(ctx)
	isExpected := func(a planner.Absence) bool {
		if listed[a.Source] == nil { // Only the last records have shown the schemas.
			return expectsKey(a)
		}
		return !a.Optional
	}
	wasSeen := func(a planner.Absence) bool {
		return slices.ContainsFunc(listed[a.Source], func(version planner.Schema) bool { return hasField(version, a.Path) })
	}
	for source, schemas := range newest {
		for i := 0; i < len(schemas) && listed[source] != nil; i++ {
			schemas[i] = changedSchema{schemas[i].(described)}
		}
	}
	c.reportMisfits("The newest schemas", c.plan.CheckFields(bySource(newest)), newest, isExpected, wasSeen)
}

// changedSchema is a newest schema in a source whose older versions fit the spec.
type changedSchema struct{ described }

// Offer implements planner.Numbers. It offers nothing, because listing v[0:8] in place of a number that has become an
// array would make the older records unusable. The finding field-type-changed says what to do.
func (changedSchema) Offer(string) []string { return nil }

// withOtherKinds adds the newest version of each record type that the latest schemas lack. A subject may hold several types,
// and its latest version is then merely the one that was registered last. versions has the oldest first.
func withOtherKinds(latest, versions []planner.Schema) []planner.Schema {
	all := slices.Clone(latest)
	for _, version := range slices.Backward(versions) {
		isKnown := func(other planner.Schema) bool { return recordOf(other) == recordOf(version) }
		if !slices.ContainsFunc(all, isKnown) {
			all = append(all, version)
		}
	}
	return all
}

// recordOf returns the name of a schema's record type, without the namespace and digits that a new version may change.
func recordOf(s planner.Schema) string {
	names := s.(described).Names()
	if len(names) == 0 {
		return ""
	}
	name := names[0][strings.LastIndexByte(names[0], '.')+1:]
	return strings.TrimRight(name, "_vV0123456789")
}

func bySource(schemas [][]planner.Schema) func(source int) []planner.Schema {
	return func(source int) []planner.Schema { return schemas[source] }
}

// withVersions adds the versions of the topics' subjects to their latest schemas, by source. A source
// has none if one of its topics has records and no subject.
func withVersions(ctx context.Context, c *check, all Topics, latest [][]planner.Schema) ([][]planner.Schema, error) {
	schemas := slices.Clone(latest)
	for _, a := range all {
		if c.isPlain(a) || slices.ContainsFunc(all, func(b *Topic) bool { return b.untyped && b.Source == a.Source }) {
			schemas[a.Source] = nil
			continue
		}
		versions, err := c.schemas.Versions(ctx, a.Source, a.Name+"-value")
		if err != nil {
			return nil, err
		}
		for _, version := range versions {
			if types, err := unwrapped(c, a.Source, version); err == nil { // otherwise it may have names of $record
				version = types[0]
			}
			schemas[a.Source] = append(schemas[a.Source], described{version})
		}
	}
	return schemas, nil
}

// warnOfMisfit warns of an error of comparing the spec with records or schemas. Others may fit.
func (c *check) warnOfMisfit(what string, err error) {
	err = c.withoutUnwritten(err)
	if err == nil {
		return
	}
	f := finding.New(finding.FieldNotSeen, "%s do not match the spec", what)
	c.warnAtEach(f.With("missing", err), err, spelling(err))
}

// spelling returns the advice for an error about names that nothing has. A field of another type is
// spelt correctly.
func spelling(err error) string {
	if planner.Misspelt(err) {
		return "Check the spelling."
	}
	return ""
}

// described is a writer schema as the planner asks about it.
type described struct{ *format.Schema }

// Describe implements planner.Schema. A name that is only an alias is no error, even if it does
// not count because the spec has the field's own name too: older records may have it.
func (d described) Describe(path string, form stream.Form) (typ string, fits, ok bool) {
	info, ok, err := d.Field(path)
	if !ok && err == nil {
		name := path[:strings.IndexAny(path+".", ".[")]
		info, ok, err = d.Called(map[string]string{name: name}).Field(path)
	}
	if err != nil {
		return err.Error(), false, true
	}
	if ok && form == stream.Text && !info.Forms.Has(form) { // decoders also take numbers in a union with strings
		_, err = d.Compile([]stream.Column{{Path: path, Form: form}})
		return info.Type, err == nil, true
	}
	return info.Type, info.Forms.Has(form), ok
}

// Known implements planner.Schema.
func (d described) Known() []string {
	var paths []string
	for _, l := range d.Leaves(nil) {
		paths = append(paths, l.First())
	}
	return paths
}
