package embedded

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
)

// level is what a compatibility level requires of a new version.
type level struct {
	backward bool // it can read what the earlier ones wrote
	forward  bool // the earlier ones can read what it writes
	all      bool // all earlier ones, not only the latest
}

var levels = map[sr.CompatibilityLevel]level{
	sr.CompatNone:               {},
	sr.CompatBackward:           {backward: true},
	sr.CompatBackwardTransitive: {backward: true, all: true},
	sr.CompatForward:            {forward: true},
	sr.CompatForwardTransitive:  {forward: true, all: true},
	sr.CompatFull:               {backward: true, forward: true},
	sr.CompatFullTransitive:     {backward: true, forward: true, all: true},
}

func (r *registry) level(subject string) (level, error) {
	var config struct {
		Level sr.CompatibilityLevel `json:"compatibilityLevel"`
	}
	err := r.get(&config, "config", subject)
	return levels[config.Level], err
}

// compare returns the reasons why a schema cannot be the subject's next version.
func (r *registry) compare(subject string, schema *format.Schema) ([]string, error) {
	l, err := r.level(subject)
	if err != nil {
		return nil, err
	}
	var versions []int
	err = r.get(&versions, "subjects", subject, "versions")
	var refused *refusal
	if errors.As(err, &refused) && refused.status == http.StatusNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	slices.Sort(versions)
	if !l.all && len(versions) > 0 {
		versions = versions[len(versions)-1:]
	}
	var reasons []string
	for _, v := range versions {
		var stored sr.SubjectSchema
		if err := r.get(&stored, "subjects", subject, "versions", strconv.Itoa(v)); err != nil {
			return nil, err
		}
		more, err := r.compareWith(l, schema, stored)
		if err != nil {
			return nil, err
		}
		reasons = append(reasons, more...)
	}
	return reasons, nil
}

func (r *registry) compareWith(l level, schema *format.Schema, stored sr.SubjectSchema) (reasons []string, err error) {
	if schema == nil || stored.Type != sr.TypeAvro { // only Avro is compared
		return nil, nil
	}
	texts, err := r.references(stored.Schema, nil)
	if err != nil {
		return nil, err
	}
	earlier, err := avro.ParseSchema(stored.Schema.Schema, texts...)
	if err != nil {
		return nil, err
	}
	add := func(what string, err error) {
		var differences avro.Differences
		errors.As(err, &differences)
		for _, d := range differences {
			reasons = append(reasons, fmt.Sprintf("%s version %d: %s", what, stored.Version, d))
		}
	}
	if l.backward {
		add("not BACKWARD compatible with", avro.Compatible(schema, earlier))
	}
	if l.forward {
		add("not FORWARD compatible with", avro.Compatible(earlier, schema))
	}
	return reasons, nil
}
