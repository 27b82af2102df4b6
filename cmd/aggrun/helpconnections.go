package main

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/spec"
)

// connectionsTopic is what help explains beside the commands. They share its flags, which outnumber their own.
const connectionsTopic = "connections"

const aboutConnections = `These flags configure the connections to brokers and schema registries. Each command
accepts the flags for the services that it uses. A flag overrides its environment
variable, shown as [$...], and both override the spec. Secrets are never passed as
flag values; put them in a file or an environment variable.

Examples:
  # Use TLS, with the password from $AGGRUN_SASL_PASSWORD.
  aggrun tail wells --brokers kafka:9093 --tls --sasl-mechanism SCRAM-SHA-512 --sasl-username me
`

func explainConnections(w io.Writer) {
	fs := pflag.NewFlagSet(connectionsTopic, pflag.ContinueOnError)
	fs.SortFlags = false
	bindConnections(fs)
	fmt.Fprint(w, aboutConnections)
	printFlags(w, flagGroups(fs))
}

// bindConnections declares all flags of connections, for those who need only their names and texts.
func bindConnections(fs *pflag.FlagSet) {
	var all connection.Flags
	all.BindAddresses(fs, spec.SourceRegistry, spec.SinkRegistry)
	all.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry)
}
