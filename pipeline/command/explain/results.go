package explain

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file puts the recomputed results beside the published ones, and says how they relate.

// comparer collects the results of the report.
type comparer struct {
	*explainer
	ofComputed, ofStored *resultvalues.Decoder
	layout               table.Layout
	samples              sampleSizes
	compared             []Result
}

func (e *explainer) compare(ctx context.Context, samples sampleSizes) ([]Result, error) {
	periods := e.run.Periods()
	maps.DeleteFunc(periods, func(sink string, _ engine.Gap) bool { return !e.selector.hasSink(sink) })
	stored := published.New(published.Config{
		Plan:     e.source.Live,
		Cluster:  e.source.Cluster,
		Periods:  periods,
		Judge:    preflight.NewJudge(e.source.Plan, e.source.Cluster, e.source.Schemas, e.source.Known, e.source.Topics),
		Progress: func(int64, int64) {},
	})
	defer stored.Close()
	if err := stored.Read(ctx); err != nil {
		return nil, err
	}
	c := &comparer{
		explainer:  e,
		ofComputed: resultvalues.NewDecoder(e.source.ComputedSchemas),
		ofStored:   resultvalues.NewDecoder(e.source.StoredSchemas),
		layout:     table.LayoutOf(e.plan, nil),
		samples:    samples,
	}
	for _, computed := range e.results {
		versions, err := stored.Take(computed.Result)
		if err == nil {
			err = c.addComputed(ctx, computed, versions)
		}
		if err != nil {
			return nil, err
		}
	}
	err := stored.Rest(func(v published.Versions) error { return c.addStored(ctx, v) })
	slices.SortStableFunc(c.compared, func(a, b Result) int {
		return cmp.Or(cmp.Compare(a.Sink, b.Sink), cmp.Compare(a.Group, b.Group))
	})
	return c.compared, err
}

// addComputed adds a result of the source.
func (c *comparer) addComputed(ctx context.Context, computed backfill.Computed, versions published.Versions) error {
	stored := cmp.Or(versions.Latest()...)
	var notes []string
	isLeftOut := computed.Record == nil
	if isLeftOut {
		notes = append(notes, "The result is left out by "+c.choosers()+".")
		var encoded records.Outgoing
		if err := c.source.Serde.Encode(ctx, []stream.Result{*computed.Result}, &encoded); err != nil {
			return err
		}
		computed.Record = encoded.All[0]
	}
	r, err := c.sideBySide(ctx, computed.Result, computed.Record, stored)
	if err != nil {
		return err
	}
	var found published.Difference
	if stored != nil {
		target := &table.Target{Sink: computed.Sink, Plan: c.plan, Layout: c.layout}
		if found, err = published.Compare(ctx, target, computed.Record, c.ofComputed, stored, c.ofStored); err != nil {
			return err
		}
	}
	isClosed, _ := c.run.Covers(computed.Result)
	r.Differs = isClosed && (stored == nil || found.Differing != nil)
	if isLeftOut {
		r.Differs = isClosed && stored != nil
	}
	switch {
	case !isClosed:
		notes = append(notes, "The window is still open, so these are its rows so far.")
	case stored == nil && isLeftOut:
	case stored == nil:
		notes = append(notes, "Kafka has no published result, and the source has "+words.Plural(computed.Count, "record")+".")
	case cluster.CountOf(stored) != computed.Count:
		notes = append(notes, fmt.Sprintf("The result was published with %s, and the source has %s.",
			words.Plural(cluster.CountOf(stored), "record"), words.Number(computed.Count)))
	case isLeftOut:
		notes = append(notes, "It was published nevertheless.")
	case found.Differing != nil:
		notes = append(notes, "The published result differs in "+words.List(found.Differing, mostListed)+".")
	case cluster.WarningsOf(stored) != computed.Warnings.Shown():
		notes = append(notes, "The published result is the same. Only its warnings differ.")
	default:
		notes = append(notes, "The published result is the same.")
	}
	if changed := slices.Concat(found.Gained, found.Dropped); changed != nil {
		notes = append(notes, "Only one side has these fields, so they were not compared: "+words.List(changed, mostListed)+".")
	}
	mayHaveExpired, _ := c.run.MayHaveExpired(computed.Result, versions.InSink != nil)
	if r.Differs && mayHaveExpired && versions.InUpdates == nil {
		notes = append(notes, "Kafka may have deleted the latest version of the result, so the stored one may have been right.")
	}
	if r.Differs && computed.WhyKept != "" {
		notes = append(notes, computed.WhyKept)
	}
	if computed.Warnings.Has(stream.SampleOutdated) {
		notes = append(notes, "The result carries bad-records because a bad record before its window may have been a sample of "+
			"a counter or gauge. To see its position, run `aggrun audit` with an earlier --from.")
	}
	if small := c.smallSamples(computed.Result); small != nil {
		notes = append(notes, fmt.Sprintf("There are fewer values than min_sample_size (%d) in %s, so small_sample (%s) "+
			"decides what the operations return.", c.plan.Spec.MinSample, words.List(small, mostListed), c.plan.Spec.SmallSample))
	}
	r.Notes = notes
	c.compared = append(c.compared, r)
	return nil
}

// choosers names the settings that can leave out a result.
func (e *explainer) choosers() string {
	var settings []string
	if e.plan.Having != nil {
		settings = append(settings, "having ("+e.plan.Spec.Having+")")
	}
	if top := e.plan.Spec.Top; top != nil {
		settings = append(settings, fmt.Sprintf("top (%d by %s)", top.N, top.By))
	}
	return strings.Join(settings, " or ")
}

// addStored adds a published result that the source does not yield, if it is selected. That includes the sessions which
// late records have since extended or joined.
func (c *comparer) addStored(ctx context.Context, versions published.Versions) error {
	stored := cmp.Or(versions.Latest()...)
	if stored == nil || !versions.IsOurs && !versions.IsInherited {
		return nil
	}
	result := versions.ResultOf(stored)
	var values []json.RawMessage
	_ = json.Unmarshal(stored.Key, &values) // The key of a result without a group has none.
	for _, value := range values {
		result.Group = append(result.Group, groupValueOf(value))
	}
	if len(result.Group) != len(c.plan.ResultGroups()) || !c.selector.hasGroup(result.Group) {
		return nil
	}
	w := windowOf(result)
	isSelected := w == c.window
	if c.window == (window{}) {
		isSelected = c.fitsAt(w)
	} else if c.kind == spec.KindSessions {
		isSelected = c.owners[c.ownerOf(result.Sink, result.Group)] && w.start <= c.window.end && c.window.start <= w.end
	}
	if !isSelected {
		return nil
	}
	r, err := c.sideBySide(ctx, result, nil, stored)
	r.Differs = true
	r.Notes = []string{fmt.Sprintf("The result from %s was published with %s, and the source does not yield it.",
		c.describe(w), words.Plural(cluster.CountOf(stored), "record"))}
	c.compared = append(c.compared, r)
	return err
}

// groupValueOf converts a value in the key of a result, which is valid JSON.
func groupValueOf(raw json.RawMessage) stream.GroupValue {
	var text string
	var elements []json.RawMessage
	var entries map[string]json.RawMessage
	switch {
	case raw[0] == 'n':
		return nil
	case raw[0] == 't' || raw[0] == 'f':
		return stream.AppendKeyBoolean(nil, raw[0] == 't')
	case json.Unmarshal(raw, &text) == nil:
		return stream.AppendKeyText(nil, text)
	case json.Unmarshal(raw, &elements) == nil:
		array := stream.AppendKeyArray(nil)
		for _, element := range elements {
			array = stream.AppendElementText(array, groupValueOf(element))
		}
		return array
	case json.Unmarshal(raw, &entries) == nil:
		var object stream.Object
		for name, entry := range entries {
			object.Add([]byte(name), groupValueOf(entry))
		}
		value, _ := object.AppendKey(nil) // Unmarshal has made all texts valid.
		return value
	}
	if integer, err := strconv.ParseInt(string(raw), 10, 64); err == nil {
		return stream.AppendKeyInteger(nil, integer)
	}
	number, _ := strconv.ParseFloat(string(raw), 64)
	return stream.AppendKeyNumber(nil, number)
}

// sideBySide decodes the two records of a result, either of which may be nil.
func (c *comparer) sideBySide(
	ctx context.Context, result *stream.Result, computed, stored *kgo.Record,
) (r Result, err error) {
	inHeading := []string{"time", "window_size", "window_start", "window_end", stream.StatusField}
	var group []string
	for i, field := range c.plan.ResultGroups() {
		inHeading = append(inHeading, field.Name)
		group = append(group, field.Name+"="+string(result.Group[i].AppendJSON(nil)))
	}
	r = Result{Sink: result.Sink, Group: strings.Join(group, " ")}

	var sides [2]map[string]resultvalues.Value
	var names []string
	isNamed := map[string]bool{}
	decoders := [2]*resultvalues.Decoder{c.ofComputed, c.ofStored}
	for side, record := range [2]*kgo.Record{computed, stored} {
		if record == nil {
			continue
		}
		fields, err := decoders[side].Fields(ctx, record, nil)
		if err != nil {
			return r, fmt.Errorf("a result in %s cannot be read: %w", record.Topic, err)
		}
		if warnings := strings.Join(records.WarningsOf(record), ","); warnings != "" {
			fields = append(fields, resultvalues.Field{Name: results.WarningsName, Value: resultvalues.Value{Text: []byte(warnings), IsString: true}})
		}
		sides[side] = map[string]resultvalues.Value{}
		for _, f := range fields {
			sides[side][f.Name] = f.Value
			if !slices.Contains(inHeading, f.Name) && !isNamed[f.Name] && !resultvalues.IsBlank(c.plan, f) {
				isNamed[f.Name] = true
				names = append(names, f.Name)
			}
		}
	}
	for _, name := range names {
		r.Fields = append(r.Fields, Field{Name: name, Recomputed: sides[0][name].Text, Published: sides[1][name].Text})
	}
	return r, nil
}
