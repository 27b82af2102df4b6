package importspec

// This file converts environment variables.

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Env looks up an environment variable.
type Env func(name string) (string, bool)

// FileVariable names the file of the configuration.
const FileVariable = "AGGREGATOR_CONFIG_FILE"

// variable is an environment variable of kafka-aggregator.
type variable struct {
	name     string
	fallback string // what an unset one stands for
	convert  func(c *conversion, a *aggregation, value string) error
}

// ofAggregation are the variables that a file replaces, with the defaults of 0.2.0.
var ofAggregation = []variable{
	{"TOPIC_REGEX", "^example-[0-9][0-9][0-9]?$", func(_ *conversion, a *aggregation, v string) (err error) {
		a.sources[0].regex, err = wholeName(v)
		return err
	}},
	{"EXCLUDED_TOPICS", "", excludeTopics},
	{"EXCLUDED_FIELD_NAMES", strings.Join(ofWindow, ","), excludeFields},
	{"TOPIC_RENAME_FORMAT", placeholder + "-aggregated", renameTopics},
	{"WINDOW_SIZE", "1", func(_ *conversion, a *aggregation, v string) (err error) {
		a.size, err = parseSize(v)
		return err
	}},
	{"WINDOW_EXPIRES", "", func(c *conversion, a *aggregation, v string) (err error) {
		if v == "" { // Nobody chose kafka-aggregator's default of 1 s, and ours counts more of the delayed records.
			return nil
		}
		if a.grace, err = parseSeconds(v); err == nil && a.grace == 0 {
			c.note("WINDOW_EXPIRES %s", noExpiry)
		}
		return err
	}},
	{"MIN_SAMPLE_SIZE", "2", func(_ *conversion, a *aggregation, v string) error {
		n, err := parseCount(v)
		a.minSample = max(n, 1)
		return err
	}},
	{"OPERATIONS", strings.Join(operations, ","), chooseOperations},
}

// ofCluster are the variables that count with a file too. Unset ones leave the spec without the setting.
var ofCluster = []variable{
	{name: "KAFKA_BROKER_URL", convert: setBrokers},
	{name: "SCHEMA_REGISTRY_URL", convert: setRegistry("source")},
	{name: "INTERNAL_SCHEMA_REGISTRY_URL", convert: setRegistry("sink")},
	{name: "TOPIC_PARTITIONS", convert: func(c *conversion, _ *aggregation, v string) (err error) {
		if c.partitions, err = parseCount(v); err == nil && c.partitions == 0 {
			err = errors.New("expected at least 1")
		}
		return err
	}},
}

// withoutCounterpart are the variables that no spec has, with the reasons.
var withoutCounterpart = []struct{ names, reason string }{
	{"STORE", "aggrun needs no local store. After a restart, it reads the records of open windows again"},
	{"AGENTS_OUTPUT_DIR AGENT_TEMPLATE_FILE", "aggrun generates no code. Move the calculations of a custom template " +
		"to derive and aggregates"},
	{"NTOPICS NFIELDS FREQUENCY MAX_MESSAGES SOURCE_TOPIC_NAME_PREFIX SOURCE_TOPIC_NAME_PRFIX",
		"it configures the example data. Use the flags of the init-example and produce commands instead"},
}

// FromEnvironment converts the variables of kafka-aggregator 0.2.0. The error names each one that is wrong.
func FromEnvironment(env Env) (Result, error) {
	c := &conversion{origin: "the environment variables of kafka-aggregator"}
	if _, ok := env("TOPIC_REGEX"); !ok {
		c.note("TOPIC_REGEX is not set, so the spec reads the topics of kafka-aggregator's example. Export the " +
			"variables of your deployment, or pass its configuration file")
	}
	a := aggregation{name: "aggregator", sources: make([]source, 1)}
	var errs []error
	for _, v := range ofAggregation {
		value, ok := env(v.name)
		if !ok {
			value = v.fallback
		}
		errs = append(errs, v.apply(c, &a, value))
	}
	c.pipelines = []aggregation{a}
	if err := errors.Join(append(errs, c.readCluster(env))...); err != nil {
		return Result{}, err
	}
	return c.result(), nil
}

func (v variable) apply(c *conversion, a *aggregation, value string) error {
	if err := v.convert(c, a, strings.TrimSpace(value)); err != nil {
		return fmt.Errorf("%s in the environment: %w", v.name, err)
	}
	return nil
}

// readCluster converts the variables that count with and without a file.
func (c *conversion) readCluster(env Env) error {
	var errs []error
	for _, v := range ofCluster {
		if value, _ := env(v.name); value != "" {
			errs = append(errs, v.apply(c, nil, value))
		}
	}
	for _, w := range withoutCounterpart {
		for name := range strings.FieldsSeq(w.names) {
			if _, ok := env(name); ok {
				c.note("%s has no equivalent: %s", name, w.reason)
			}
		}
	}
	return errors.Join(errs...)
}

// split reads a list as kafka-aggregator does: all spaces are dropped.
func split(list string) []string {
	return distinct(strings.FieldsFunc(strings.ReplaceAll(list, " ", ""), func(r rune) bool { return r == ',' }))
}

// wholeName converts a pattern for Python's re.match, which matches the start of a name, to one for
// the whole name.
func wholeName(pattern string) (string, error) {
	whole := strings.NewReplacer(`\\`, `\\`, `\Z`, "$", "{,", "{0,").Replace(pattern)
	if _, err := regexp.Compile(whole); err != nil {
		return "", fmt.Errorf("%w. Go regular expressions (RE2) support neither lookarounds nor backreferences. "+
			"Import a broader pattern, and list the unwanted topics under exclude in the spec", err)
	}
	switch trimmed := strings.TrimPrefix(whole, "^"); {
	case strings.Contains(whole, "|"):
		return "(?:" + whole + ").*", nil
	case len(trimmed) > 1 && strings.HasSuffix(trimmed, "$") && !strings.HasSuffix(trimmed, `\$`):
		return strings.TrimSuffix(trimmed, "$"), nil
	case strings.HasSuffix(trimmed, ".*") && !strings.HasSuffix(trimmed, `\.*`):
		return trimmed, nil
	default:
		return trimmed + ".*", nil
	}
}

var (
	topicName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)
	fieldName = regexp.MustCompile(`^[\pL_][\pL\pN_]*$`)
)

// exactNames returns the names of a list that match valid. kafka-aggregator compares names exactly, so the
// others have no effect there. In a spec they could be globs.
func (c *conversion) exactNames(variable, list string, valid *regexp.Regexp) []string {
	return slices.DeleteFunc(split(list), func(name string) bool {
		if !valid.MatchString(name) {
			c.note("%s: %q is left out. kafka-aggregator accepts only exact names, so it had no effect", variable, name)
		}
		return !valid.MatchString(name)
	})
}

func excludeTopics(c *conversion, a *aggregation, list string) error {
	a.sources[0].excludedTopics = c.exactNames("EXCLUDED_TOPICS", list, topicName)
	return nil
}

// ofWindow are the fields that both programs leave out by default, although aggrun takes count outside its own results.
var ofWindow = []string{"time", "window_size", "count"}

// excludeFields converts a list that replaces kafka-aggregator's default, while exclude_fields adds to
// aggrun's. A glob with more than stars takes the fields of ofWindow too.
func excludeFields(c *conversion, a *aggregation, list string) error {
	names, from := c.exactNames("EXCLUDED_FIELD_NAMES", list, fieldName), &a.sources[0]
	taken := slices.DeleteFunc(slices.Clone(ofWindow), func(name string) bool { return slices.Contains(names, name) })
	if len(taken) == 0 {
		from.excludeFields = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(ofWindow, name) })
	} else {
		from.fields, from.excludeFields = []string{"?*"}, names
		c.note(`EXCLUDED_FIELD_NAMES does not list %s, so the spec aggregates such fields too, using "?*" in fields. `+
			`Remove the fields setting to leave them out`, strings.Join(taken, ", "))
	}
	if len(from.excludeFields) > 0 {
		c.note("if a name in exclude_fields does not occur in any topic, the plan command reports name-unused. "+
			"Remove that name, or keep it for future topics with `--allow name-unused:%s`", a.name)
	}
	return nil
}

const placeholder = "{source_topic_name}"

func renameTopics(_ *conversion, a *aggregation, format string) error {
	if !strings.Contains(format, placeholder) || !topicName.MatchString(strings.ReplaceAll(format, placeholder, "a")) {
		return fmt.Errorf("found %q, expected a topic name that contains %s", format, placeholder)
	}
	a.sink = strings.ReplaceAll(format, placeholder, "{topic}")
	return nil
}

func chooseOperations(_ *conversion, a *aggregation, list string) error {
	if a.operations = split(list); len(a.operations) == 0 {
		return errors.New("is empty; expected one or more of " + strings.Join(operations, ", "))
	}
	for _, name := range a.operations {
		if err := checkOperation(name); err != nil {
			return err
		}
	}
	return nil
}

// setBrokers reads Faust's list of URLs. Its errors do not show them, since they may have a login.
func setBrokers(c *conversion, _ *aggregation, list string) error {
	for _, address := range strings.FieldsFunc(list, func(r rune) bool { return r == ';' || r == ',' || r == ' ' }) {
		if !strings.Contains(address, "://") {
			address = "kafka://" + address
		}
		u, err := url.Parse(address)
		if err != nil || u.Hostname() == "" {
			return errors.New("expected kafka://HOST:PORT, or several addresses separated by semicolons")
		}
		if u.User != nil {
			c.note("the credentials in KAFKA_BROKER_URL are left out, because a spec must not contain secrets. Set " +
				"kafka.sasl, and unset the variable")
		}
		if u.Port() == "" {
			u.Host = net.JoinHostPort(u.Hostname(), "9092")
		}
		c.brokers = distinct(append(c.brokers, u.Host))
	}
	return nil
}

func setRegistry(name string) func(*conversion, *aggregation, string) error {
	return func(c *conversion, _ *aggregation, address string) error {
		u, err := url.Parse(address)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return errors.New("expected a URL such as http://localhost:8081")
		}
		if u.User != nil {
			u.User = nil
			c.note("the credentials in the URL of registry %s are left out, because a spec must not contain secrets. "+
				"Set its username and password, and unset the variable", name)
		}
		c.registries = append(c.registries, [2]string{name, u.String()})
		return nil
	}
}
