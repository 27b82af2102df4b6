package page

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/results"
)

const waves = `pipelines: {p: {source: {topics: "dome-*", fields: ["*", "*[:]"]}, window: 1s, operations: [mean, max]}}`

// waveResults returns a result for each array, which is its mean. Its maximum is greater by 100. inLines gives each
// element a field of its own, as line protocol does.
func waveResults(inLines bool, arrays ...[]float64) []results.Record {
	all := resultsOf(0, make([]string, len(arrays))...)
	for i, array := range arrays {
		r := &all[i]
		for n, column := range []string{"mean_wave_each", "max_wave_each"} {
			texts := slices.Repeat([]string{"null"}, len(array))
			for position, x := range array {
				if math.IsNaN(x) {
					continue
				}
				texts[position] = fmt.Sprint(x + float64(100*n))
				if inLines {
					r.Names = append(r.Names, fmt.Sprint(column, "_", position))
					r.Values = append(r.Values, x+float64(100*n))
				}
			}
			if !inLines {
				r.Names = append(r.Names, column)
				r.Values = append(r.Values, nil)
			}
			if !inLines && array != nil {
				r.Values[len(r.Values)-1] = json.RawMessage("[" + strings.Join(texts, ",") + "]")
			}
		}
		r.Units = make([]string, len(r.Names))
	}
	return all
}

// cellsOf reads the heat map of a page back. It returns a line for each row, from element 0 on. A cell is the
// hexadecimal index of its colour, or a dot if it is not drawn.
func cellsOf(t *testing.T, p *Pages, windows int) (rows []string) {
	t.Helper()
	_, html := get(t, p, "/")
	wellFormed(t, html)
	height, _ := strconv.Atoi(regexp.MustCompile(`class="cells".*?viewBox="0 0 \S+ (\d+)"`).FindStringSubmatch(html)[1])
	rows = slices.Repeat([]string{strings.Repeat(".", windows)}, height)
	for level, path := range regexp.MustCompile(`<path stroke="#\w+" d="([^"]*)"`).FindAllStringSubmatch(html, -1) {
		for _, stroke := range strings.Split(path[1], "M")[1:] {
			var x float64
			var y, tall int
			if _, err := fmt.Sscanf(stroke, "%f %dv-%d", &x, &y, &tall); err != nil {
				t.Fatal(err)
			}
			for row := height - y; row < height-y+tall; row++ {
				rows[row] = fmt.Sprintf("%s%x%s", rows[row][:int(x)], level, rows[row][int(x)+1:])
			}
		}
	}
	return rows
}

func TestHeatMap(t *testing.T) {
	for _, format := range []string{"avro", "influx"} {
		// The array grows, has a missing element, is null, has a window without a result, and shrinks.
		all := waveResults(format == "influx", []float64{0, 1}, []float64{2, math.NaN(), 16}, nil, nil, []float64{5, 5, 5, 5}, []float64{9, 3})
		all = slices.Delete(all, 3, 4)
		p := serving(t, strings.Replace(waves, "window", "sink: {format: "+format+"}, window", 1), kept{all: all}, reading("p", 2, 1))
		if got, want := cellsOf(t, p, 6), []string{"02..59", "1...53", ".f..5.", "....5."}; !slices.Equal(got, want) {
			t.Errorf("%s: the rows are %q, want %q", format, got, want)
		}
		shows(t, p, "/", "text/html", `"field"><option selected>wave_each</select>`, `"operation"><option selected>mean<option>max</select>`,
			"mean by element: <b>2 elements, lowest at [1], highest at [0]</b>", "from <b>3</b> to <b>9</b>", "3 elements, 1 missing, lowest at [0]",
			"A heat map of up to 4 elements in 5 windows, with values between 0 and 16.", "!Each row covers", "!some elements missing")
		shows(t, p, "/?operation=max", "text/html", "<option selected>max</select>", "between 100 and 116.", "operation=max&amp;series=")
		shows(t, p, "/?operation=%3Cb%3E", "text/html", "<option selected>mean<", "!=<b>")
	}
}

func TestOnlyResultsOfEachAreHeatMaps(t *testing.T) {
	inLines := strings.Replace(waves, "window", "sink: {format: influx}, window", 1)
	p := serving(t, inLines, kept{all: resultsOf(0, "wave_all=3 axis_0=1 axis_1=2")}, reading("p", 1, 1))
	shows(t, p, "/?field=wave_all", "text/html", "<option>axis_0<option>axis_1<option selected>wave_all<", "mean <b>3<", "!heat", `!"operation"`)

	// Without [:], these are the results of a range.
	p = serving(t, strings.Replace(inLines, "[:]", "[0:2]", 1), kept{all: resultsOf(0, "x_each_0=1 x_each_1=2")}, reading("p", 1, 1))
	shows(t, p, "/", "text/html", "<option selected>x_each_0<option>x_each_1<", "!heat")
}

// An outlier may well be within the range of the other elements, as that of a dead sensor is.
func TestOneOutlierStaysVisible(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, length := range []int{65, 128, 156, 3024, 65_536} {
		var arrays [][]float64
		var positions []int
		for window := range 4 {
			ramp := make([]float64, length)
			for i := range ramp {
				ramp[i] = 16 * float64(i) / float64(length-1)
			}
			position := 2 + random.IntN(length/4)
			if window%2 == 1 {
				position = length - 1 - position
			}
			ramp[position] = 8.5
			arrays = append(arrays, ramp)
			positions = append(positions, position)
		}
		p := serving(t, waves, kept{all: waveResults(false, arrays...)}, reading("p", 1, 1))
		rows := cellsOf(t, p, len(arrays))
		perRow := int(math.Ceil(float64(length) / heatRows))
		for window, position := range positions {
			if got := rows[position/perRow][window]; got != '8' {
				t.Errorf("element %d of %d has the colour %c", position, length, got)
			}
		}
		shows(t, p, "/", "text/html", "Each row covers "+many(perRow, "element"))
	}
}

func TestOneMissingElementStaysVisible(t *testing.T) {
	array := make([]float64, 3024)
	array[100] = math.NaN()
	p := serving(t, waves, kept{all: waveResults(false, array)}, reading("p", 1, 1))
	shows(t, p, "/", "text/html", `d="M0.5 61v-1"`, "some elements missing", "3,024 elements, 1 missing<")
}

func TestHeatMapOfExtremes(t *testing.T) {
	for array, want := range map[string]string{`["-Inf",1,2,"+Inf"]`: "00ff", `[7,7]`: "88", `[null]`: ".", `[-1e308,0,1e308]`: "08f", `["+Inf"]`: "f"} {
		all := waveResults(false, []float64{0})
		all[0].Values[3] = json.RawMessage(array)
		p := serving(t, waves, kept{all: all}, reading("p", 1, 1))
		if got := strings.Join(cellsOf(t, p, 1), ""); got != want {
			t.Errorf("%s has the colours %s, want %s", array, got, want)
		}
		note := "An infinite element has the colour"
		if !strings.Contains(array, "Inf") {
			note = "!" + note
		}
		shows(t, p, "/", "text/html", note)
	}
}

// Noise is the worst case, because neighbours seldom share a stroke.
func TestHeatMapIsSmall(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	arrays := make([][]float64, 2*heatWindows)
	for i := range arrays {
		for range 3 * heatRows {
			arrays[i] = append(arrays[i], random.Float64())
		}
	}
	if _, html := get(t, serving(t, waves, kept{all: waveResults(false, arrays...)}, reading("p", 1, 1)), "/"); len(html) > 120_000 {
		t.Errorf("the page has %d bytes", len(html))
	}
}
