package eval

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

const (
	gusts = "group_by: site, window: 1m, aggregates: {gust: max(speed) - min(speed)}"
	gust  = "count=2 site=Zürich gust=6\n"

	first    = `{"t":1704067220,"site":"Zürich","speed":9}`
	second   = `{"t":1704067200,"site":"Zürich","speed":3}`
	jsonl    = "\n" + first + "\n\n" + second + "\n\n"
	indented = "[\n  {\n    \"t\": 1704067220,\n    \"site\": \"Zürich\",\n    \"speed\": 9\n  },\n  " + second + "\n]\n"
)

// evaluate runs a pipeline with some settings over a file called saved. It returns a line for each
// result, without its time and size, and one for each note.
func evaluate(t *testing.T, settings, input string) (rows, notes string, err error) {
	t.Helper()
	return evaluateWith(t.Context(), t, "t", settings, strings.NewReader(input))
}

// evaluateWith is evaluate with a context and a setting for the source's time.
func evaluateWith(ctx context.Context, t *testing.T, time, settings string, input io.Reader) (rows, notes string, err error) {
	t.Helper()
	// Schemas are looked for beside the spec, whose folder goes with its test. So no two tests share one.
	plan := testkit.Parsed(t, "pipelines: {wind: {source: {topics: mast, time: "+time+"}, "+settings+"}} # "+t.Name())
	var out, said strings.Builder
	err = Run(ctx, []*planner.Plan{plan}, Options{
		Name: "saved", Input: input,
		Result: func(r *results.Record) error {
			var fields []string
			for i, name := range r.Names {
				if name != "time" && name != "window_size" {
					value := r.Values[i]
					if nested, ok := value.(json.RawMessage); ok {
						value = string(nested)
					}
					fields = append(fields, fmt.Sprint(name, "=", value))
				}
			}
			fmt.Fprintln(&out, strings.Join(fields, " "))
			return nil
		},
		Flush: func() error { return nil },
		Note:  func(e spec.Error) { fmt.Fprintln(&said, e.Error()) },
		Log:   slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	return out.String(), said.String(), err
}

func crlf(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }

func inUTF16(order binary.AppendByteOrder, text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestResultsDoNotDependOnHowAFileIsSaved(t *testing.T) {
	for name, input := range map[string]string{
		"lines":            jsonl,
		"array":            "[" + first + "," + second + "]\n",
		"indented":         indented,
		"CRLF":             crlf(jsonl),
		"UTF-8 with a BOM": "\ufeff" + crlf(jsonl),
		"UTF-16LE":         inUTF16(binary.LittleEndian, crlf(jsonl)),
		"UTF-16BE":         inUTF16(binary.BigEndian, crlf(indented)),
	} {
		if rows, notes, err := evaluate(t, gusts, input); rows != gust || notes != "" || err != nil {
			t.Errorf("%s: got %q, %q, %v; want only %q", name, rows, notes, err, gust)
		}
	}
}

func TestNumberOfABadLineCountsBlankOnes(t *testing.T) {
	input := inUTF16(binary.LittleEndian, crlf(first+"\n\n\n"+`{"t":1704067210,"site":"Zürich","speed":`+"\n"+second+"\n"))
	if rows, notes, err := evaluate(t, gusts, input); rows != gust || !strings.HasPrefix(notes, "saved:4: pipeline wind cannot process this record: ") || err != nil {
		t.Errorf("got %q, %q, %v", rows, notes, err)
	}
	_, _, err := evaluate(t, "window: 1m, aggregates: {top: max(speed)}, on_error: fail", input)
	if err == nil || !strings.HasPrefix(err.Error(), "saved:4: ") || !strings.Contains(err.Error(), "stops here (on_error: fail)") {
		t.Errorf("with on_error: fail, got %v", err)
	}
}

func TestAdviceForALateLineWorks(t *testing.T) {
	var input strings.Builder
	for i := range 13_000 {
		fmt.Fprintf(&input, `{"t":17040%05d,"site":"a","speed":1}`+"\n", i)
	}
	input.WriteString(`{"t":1704000000,"site":"a","speed":7}`)
	rows, notes, err := evaluate(t, "window: 1s, aggregates: {top: max(speed)}", input.String())
	if err != nil || strings.Contains(rows, "top=7") || !strings.Contains(notes, "1 late: line 13001; sort the input by time, or write `window: {size: 1s, grace: 3h36m40s}` in the pipeline. "+
		"A delay this long can mean that a producer has the wrong clock or time zone") {
		t.Errorf("want the last line late, got %q, %v", notes, err)
	}
	rows, notes, err = evaluate(t, "window: {size: 1s, grace: 3h36m40s}, aggregates: {top: max(speed)}", input.String())
	if err != nil || !strings.Contains(rows, "count=2 top=7") || notes != "" {
		t.Errorf("with that grace, want the last line in a result, got %q, %v", notes, err)
	}
}

func TestInputWithoutUsableLines(t *testing.T) {
	for input, want := range map[string]string{"\n": "the input has no records", `{"t":` + "\n": "none of the records in saved could be used"} {
		if rows, _, err := evaluate(t, gusts, input); rows != "" || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %q, %v; want %s", input, rows, err, want)
		}
	}
}
