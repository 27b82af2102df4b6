package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"strings"
	"text/tabwriter"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/spec"
)

// Report has everything that was measured. The names in its JSON do not change.
type Report struct {
	Version string    `json:"version"`
	Cluster string    `json:"cluster"` // "embedded", or the brokers
	CPUs    int       `json:"cpus"`
	System  string    `json:"system"`
	Go      string    `json:"go"`
	Works   []Outcome `json:"works"`
	Scale   []Scale   `json:"scale,omitempty"` // for works that were measured with several numbers of records
}

// NewReport returns a report with a description of this machine.
func NewReport(version, cluster string, works []Outcome) Report {
	return Report{version, cluster, runtime.NumCPU(), runtime.GOOS + "/" + runtime.GOARCH, runtime.Version(), works, scales(works)}
}

// Outcome is the result of one work.
type Outcome struct {
	Work    string            `json:"work"`
	Doc     string            `json:"what"`
	Goal    float64           `json:"goal,omitempty"`
	Load    Load              `json:"load"`
	Filled  Filled            `json:"filled"`
	Idle    int               `json:"idle_pipelines"` // in an additional process of each turn
	Runs    []Turn            `json:"runs"`
	Summary map[string]Spread `json:"summary"` // by measure
}

// JSON writes the report for programs.
func (r Report) JSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(r)
}

// Save writes the JSON to a file.
func (r Report) Save(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(r.JSON(file), file.Close())
}

// Text writes the report for people.
func (r Report) Text(w io.Writer) {
	fmt.Fprintf(w, "aggrun %s, %s, %d CPUs, %s, cluster %s\n", r.Version, r.System, r.CPUs, r.Go, r.Cluster)
	for i := range r.Works {
		r.Works[i].text(w)
	}
	if len(r.Works) > 1 {
		r.overview(w)
	}
	if len(r.Scale) > 0 {
		r.scale(w)
	}
}

// scale writes a line for each work and number of records, except the smallest
// number.
func (r Report) scale(w io.Writer) {
	fmt.Fprintln(w)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "WORK\tRECORDS\tRELATIVE TO\tFLOOR RECORDS/S\tRUN RECORDS/S")
	for _, s := range r.Scale {
		fmt.Fprintf(t, "%s\t%d\t%d\t%.3f\t%.3f\n", s.Work, s.Records, s.Fewest, s.Floor, s.Run)
	}
	_ = t.Flush() // an error could not be reported anywhere
}

// text writes the table of a work.
func (o *Outcome) text(w io.Writer) {
	fmt.Fprintln(w)
	o.describe(w)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "MEASURE\tMIN\tMEDIAN\tMAX\tWHAT")
	for _, m := range o.measures() {
		s := o.Summary[m.name]
		fmt.Fprintf(t, "%s\t"+m.form+"\t"+m.form+"\t"+m.form+"\t%s\n", m.name, s.Min, s.Median, s.Max, m.doc)
	}
	_ = t.Flush() // an error could not be reported anywhere
}

// describe writes which records are read.
func (o *Outcome) describe(w io.Writer) {
	l := o.Load
	what := []string{fmt.Sprintf("%d fields", l.Fields)}
	if l.Mixed {
		what[0] += " of mixed types"
	}
	if l.What != "" {
		what[0] = l.What
	}
	if l.Plain {
		what[0] += " as plain JSON"
	} else if l.Format == spec.FormatText { // A line has no fields.
		what[0] = "plain text"
	} else if l.Format != "" {
		what[0] += " as " + string(l.Format)
	}
	if l.Keys > 0 {
		what = append(what, fmt.Sprintf("%d keys", l.Keys))
	}
	if l.Disorder > 0 {
		what = append(what, fmt.Sprintf("%g %% up to %g s late", 100*l.Disorder, l.DisorderBy))
	}
	if c := l.Compression; c != "" && c != "none" {
		what = append(what, c)
	}
	doc := o.Doc
	if o.Idle > 0 {
		doc += fmt.Sprintf("; with and without %d idle pipelines", o.Idle)
	}
	fmt.Fprintf(w, "%s: %s\n", o.Work, doc)
	fmt.Fprintf(w, "%d records of %s, %.0f bytes each, %.0f per batch; %s of %s, %g records per "+
		"second of event time in each; written in %.1f s\n",
		l.Records, strings.Join(what, ", "), float64(o.Filled.Bytes)/float64(l.Records),
		float64(l.Records)/math.Max(1, float64(o.Filled.Batches)),
		words.Count(l.Topics, "topic"), words.Count(l.Partitions, "partition"), l.Rate, o.Filled.Seconds)
}

// print writes a line about a turn. n is its number among those that count, or less than 1 in
// the warm-up.
func (t *Turn) print(w io.Writer, n int) {
	name, f := fmt.Sprintf("run %d", n), t.Figures
	if n < 1 {
		name = "warm-up"
	}
	idle := ""
	if t.WithIdle != nil {
		idle = fmt.Sprintf(", with idle pipelines %.3f of that", f["ratio_with_idle_to_alone"])
	}
	fmt.Fprintf(w, "%s: floor %.0f records/s, aggrun %.0f records/s%s, ratio %.3f; the whole process took %.2f s\n",
		name, f["floor_records_per_second"], f["run_records_per_second"], idle, f["ratio"], t.Run.Process)
}

// overview writes a line for each work.
func (r Report) overview(w io.Writer) {
	fmt.Fprintln(w)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "WORK\tRATIO MIN\tMEDIAN\tMAX\tGOAL\tRECORDS\tRECORDS/S\tPEAK MB\tALLOCATIONS\tCPU S/MILLION\tWHOLE PROCESS S")
	for _, o := range r.Works {
		s, ratio := o.Summary, o.Summary["ratio"]
		fmt.Fprintf(t, "%s\t%.3f\t%.3f\t%.3f\t%.2f\t%d\t%.0f\t%.1f\t%.4f\t%.3f\t%.2f\n", o.Work, ratio.Min, ratio.Median, ratio.Max, o.Goal, o.Load.Records,
			s["run_records_per_second"].Median, s["run_peak_resident_megabytes"].Max,
			s["allocations_per_record_beyond_floor"].Median, s["run_cpu_seconds_per_million_records"].Median, s["run_process_seconds"].Median)
	}
	_ = t.Flush() // an error could not be reported anywhere
}
