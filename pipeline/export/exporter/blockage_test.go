package exporter

import (
	"net"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOutageOfKafkaDoesNotBlameTheTable(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	j := &job{Exporter: &Exporter{Config: Config{Plan: &planner.Plan{}}}}
	for err, isOfKafka := range map[error]bool{
		cluster.Denied(refused, "list offsets"):                 true,
		cluster.Denied(kerr.LeaderNotAvailable, "list offsets"): true,
		&url.Error{Err: refused}:                                false,
		&postgres.Error{Message: refused.Error()}:               false,
	} {
		text := j.blockage(err).Text()
		for _, phrase := range []string{"cannot be written to table", "Results still arrive in Kafka"} {
			if strings.Contains(text, phrase) == isOfKafka {
				t.Errorf("%v is reported as: %s", err, text)
			}
		}
	}
}
