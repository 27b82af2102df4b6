package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// block matches a table of the document, with its markers.
var block = regexp.MustCompile(`(?s)(<!-- table: ([a-z]+) -->\n).*?(<!-- end of table -->)`)

// writeTables writes every table of the document again.
func writeTables(document, dir string, n numbers) error {
	old, err := os.ReadFile(document)
	if err != nil {
		return err
	}
	works, err := readReports(dir)
	if err != nil {
		return err
	}
	text, err := replaceTables(string(old), n, works)
	if err != nil || text == string(old) {
		return err
	}
	return os.WriteFile(document, []byte(text), 0o644)
}

func replaceTables(document string, n numbers, works []report) (text string, err error) {
	text = block.ReplaceAllStringFunc(document, func(found string) string {
		parts := block.FindStringSubmatch(found)
		table, e := tableOf(parts[2], n, works)
		if e != nil {
			err = e
		}
		return parts[1] + table + parts[3]
	})
	return text, err
}

// notYet stands in the place of a table that was not measured.
const notYet = "*Not measured yet: `go run ./internal/tools/curves` measures it.*\n"

func tableOf(name string, n numbers, works []report) (string, error) {
	switch name {
	case stagesName:
		return stagesTable(n, works), nil
	case "memory":
		return memoryTable(n), nil
	case "idle":
		return idleTable(works), nil
	case "works":
		return worksTable(works), nil
	case sizing:
		return sizingTable(n.of(sizing)), nil
	}
	for _, c := range curves() {
		if c.name == name {
			return curveTable(c, n.of(name)), nil
		}
	}
	return "", fmt.Errorf("the document has a table %s, and nothing is called so", name)
}

// rows formats a table in Markdown. The first row is its head.
func rows(all [][]string) string {
	var b strings.Builder
	for i, cells := range all {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			fmt.Fprintln(&b, "|"+strings.Repeat("---|", len(cells)))
		}
	}
	return b.String()
}

// source says where the numbers come from.
func (m measured) source() string {
	return fmt.Sprintf("\n%s\n", m.describe(m.Runs))
}

// isUsual reports whether figures were measured in the way that the benchmarks page describes once, at its top.
func (o on) isUsual() bool {
	return o.Version == "(devel)" && o.System == "linux/amd64" && o.CPUs == 2 && o.Cluster != "embedded"
}

func (o on) describe(runs int) string {
	medians := fmt.Sprintf("The figures are medians of %d runs.", runs)
	if o.isUsual() {
		return medians
	}
	build := "aggrun " + o.Version
	if o.Version == "(devel)" {
		build = "a development build"
	}
	return fmt.Sprintf("%s We ran %s on %s with %d CPUs, against %s.", medians, build, o.System, o.CPUs, cluster(o.Cluster))
}

func cluster(name string) string {
	if name == "embedded" {
		return "the embedded broker"
	}
	return "a Kafka broker"
}

// curveTable gives times relative to the first point, since the machine's speed differs between curves.
func curveTable(c curve, m measured) string {
	if len(m.Points) == 0 {
		return notYet
	}
	all := [][]string{{c.axis, "Relative CPU time per record", "Relative speed (range)", "Peak MB"}}
	for _, s := range m.Points {
		cost := s.Summary[runCPU].Median / m.Points[0].Summary[runCPU].Median
		all = append(all, []string{c.label(s.X), fmt.Sprintf("%.1f", cost), s.Summary["ratio"].withRange(), fmt.Sprintf("%.0f", s.Summary[runPeak].Max)})
	}
	return rows(all) + m.source()
}

// threeDigits writes at least three digits of a number, without an exponent if it is large.
func threeDigits(x float64) string {
	if x >= 100 {
		return fmt.Sprintf("%.0f", x)
	}
	return fmt.Sprintf("%.3g", x)
}

func stagesTable(n numbers, reports []report) string {
	if len(n.Stages) == 0 {
		return notYet
	}
	byName := map[string]cost{}
	for _, c := range n.Stages {
		byName[c.Stage] = c
	}
	all := [][]string{{"Stage", "Nanoseconds", "Per", "Measured with"}}
	if s, ok := plainWork(reports); ok {
		all = append(all, []string{"fetch, verify and split batches of 93-byte records", fmt.Sprintf("%.0f", 1e3*s.Summary[floorCPU].Median), "record", "the read-only consumer of `aggrun bench`"})
	}
	for _, s := range stages() {
		if c, ok := byName[s.name]; ok {
			all = append(all, []string{s.name, threeDigits(c.Median), s.what, "`" + s.command() + "`"})
		}
	}
	return rows(all)
}

func memoryTable(n numbers) string {
	if len(n.Memory) == 0 {
		return notYet
	}
	all := [][]string{{"Functions", "Bytes"}}
	for _, h := range n.Memory {
		all = append(all, []string{h.Functions, number(h.Bytes)})
	}
	return rows(all)
}

// sizingTable computes the example of 20,000 records/s.
func sizingTable(m measured) string {
	s, ok := m.at(200)
	if !ok {
		return notYet
	}
	const rate, hour = 200 * 100, 3600
	ns, speed := 1e3*s.Summary[runCPU].Median, s.Summary[runSpeed].Median
	return rows([][]string{
		{"200 topics at 100 Hz with 20 fields", "Value"},
		{"Incoming records per second", number(rate)},
		{"CPU time per record", fmt.Sprintf("%.0f ns", ns)},
		{"Share of one core at that cost", fmt.Sprintf("%.1f%%", rate*ns/1e9*100)},
		{"Records per second when catching up", fmt.Sprintf("%.2g million", speed/1e6)},
		{"Time to read a one-hour backlog", fmt.Sprintf("%.0f s", rate*hour/speed)},
		{"Peak resident memory", fmt.Sprintf("%.0f MB", s.Summary[runPeak].Max)},
	}) + m.source()
}
