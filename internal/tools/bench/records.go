package main

// This file writes the records of the workloads that `aggrun bench` has no flags for.

import (
	"fmt"
	"strconv"
	"time"

	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"

	"github.com/aggrun/aggrun/internal/benchmark/bench"
	"github.com/aggrun/aggrun/internal/tools/bench/nexmark"
)

func nexmarkEvents(e *bench.Encoder) bench.Writer {
	events := nexmark.NewGenerator(e.Random)
	return func(dst []byte, ms, _ int64) []byte { return events.Append(dst, time.UnixMilli(ms)) }
}

// counters writes Avro whose fields rise with time, and reset every ten minutes.
func counters(e *bench.Encoder) bench.Writer {
	return func(dst []byte, ms, key int64) []byte {
		return e.AppendAvro(dst, ms, key, func(offset float64) float64 { return offset + float64(ms%600_000) })
	}
}

// syslogLines writes lines of syslog (RFC 3164).
func syslogLines(e *bench.Encoder) bench.Writer {
	return func(dst []byte, ms, _ int64) []byte {
		n := e.Random.IntN(1 << 30)
		return fmt.Appendf(dst, "<%d>%s web-%d sshd[%d]: Accepted publickey for deploy from 198.51.100.%d port %d ssh2\n",
			32+n%8, time.UnixMilli(ms).UTC().Format(time.Stamp), n/8%20, 1000+n%30000, n%250, 20000+n%40000)
	}
}

// collectedBatches writes OTLP as a collector batches it.
func collectedBatches(e *bench.Encoder) bench.Writer {
	return func(dst []byte, ms, _ int64) []byte { return bench.AppendExports(dst, collect(e, ms)...) }
}

// collect returns a collector's batch: 4 exports of each of 5 hosts, with 10 series for each field.
func collect(e *bench.Encoder, ms int64) (all []*metrics.ResourceMetrics) {
	var series [][]*common.KeyValue
	for cpu := range 5 {
		name := "cpu" + strconv.Itoa(cpu)
		series = append(series, bench.Attributes("cpu", name, "state", "user"), bench.Attributes("cpu", name, "state", "idle"))
	}
	for i := range 20 {
		host := bench.Attributes("host.name", "host-"+strconv.Itoa(i%5), "os.type", "linux", "service.name", "shop", "cloud.region", "eu-west-1")
		all = append(all, e.Export(ms+int64(i/5), host, series...))
	}
	return all
}
