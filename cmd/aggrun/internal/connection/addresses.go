package connection

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/spec"
)

// Addresses is a list of brokers. They may have a scheme, and semicolons between
// them, as in kafka-aggregator's KAFKA_BROKER_URL.
type Addresses []string

// Bind declares the flag --brokers.
func (a *Addresses) Bind(fs *pflag.FlagSet, usage string) {
	fs.Var(a, "brokers", usage)
	flags.OrEnvironment(fs, "brokers", "AGGRUN_BROKERS", "KAFKA_BROKER_URL")
}

// Over returns these brokers, or those of the spec if there are none. loaded may be nil.
func (a *Addresses) Over(loaded *spec.Spec) []string {
	if len(*a) == 0 && loaded != nil {
		return loaded.Kafka.Brokers
	}
	return *a
}

// String implements pflag.Value.
func (a *Addresses) String() string { return strings.Join(*a, ",") }

// Type implements pflag.Value.
func (a *Addresses) Type() string { return "HOST:PORT,..." }

// Set implements pflag.Value.
func (a *Addresses) Set(text string) error {
	var found []string
	for _, part := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' }) {
		part = strings.TrimSpace(part)
		if _, address, ok := strings.Cut(part, "://"); ok {
			part = address
		}
		if part = strings.TrimSuffix(part, "/"); part != "" {
			found = append(found, part)
		}
	}
	if len(found) == 0 {
		return errors.New("expected HOST:PORT, or several addresses separated by commas")
	}
	*a = found
	return nil
}
