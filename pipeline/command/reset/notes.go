package reset

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// This file words what a user should know before confirming a reset.

// Warnings says which of the records that Delete deletes cannot be made again.
func (l *List) Warnings() (warnings []string) {
	for _, i := range l.doomedOutputs() {
		switch {
		case i.loss.unknown != nil:
			warnings = append(warnings, fmt.Sprintf("could not determine whether the records in %s can be recreated: %v", i.Name, i.loss.unknown))
		case i.Kind == DeadLetters && i.loss.why != "":
			warnings = append(warnings, fmt.Sprintf("some dead letters in %s cannot be recreated, because %s", i.Name, i.loss.why))
		case !i.losesResults():
		case i.loss.through >= i.seen.newest:
			warnings = append(warnings, fmt.Sprintf("none of the results in %s can be recomputed, because %s", i.Name, i.loss.why))
		default:
			warnings = append(warnings, fmt.Sprintf("the results in %s whose windows end from %s to %s cannot be "+
				"recomputed, because %s",
				i.Name, cluster.Moment(i.seen.oldest), cluster.Moment(i.loss.through), i.loss.why))
		}
		if i.mayLoseMore() {
			warnings = append(warnings, fmt.Sprintf("the results in %s whose windows end by %s were computed from "+
				"other topics or with other settings. If a topic was removed from the spec, or was deleted or recreated, "+
				"the next run writes them without its records",
				i.Name, cluster.Moment(i.otherBasisThrough)))
		}
	}
	return warnings
}

// byHand has the command that deletes each kind of item. The commands have NAME in place of the names, because most
// kept items belong to somebody else, and should not be deleted by pasting a line.
var byHand = []struct {
	what    string
	applies func(*Item) bool
	command string
}{
	{"topic", (*Item).isTopic, "kafka-topics.sh --bootstrap-server BROKER --delete --topic NAME"},
	{"group", (*Item).isGroup, "kafka-consumer-groups.sh --bootstrap-server BROKER --delete --group NAME"},
	{"subject", func(i *Item) bool { return i.Kind == Subject }, "curl -X DELETE REGISTRY_URL/subjects/NAME"},
}

// Notes says what the user has to do or to check, beside confirming.
func (l *List) Notes() (notes []string) {
	if outputs := l.doomedOutputs(); len(outputs) > 0 {
		notes = append(notes, restartNote(outputs))
	}
	if l.has(func(i *Item) bool { return i.Kind == Subject && i.Kept == "" }) {
		notes = append(notes, "a registry does not show which clusters use a subject. If another cluster shares this "+
			"registry and has the same sinks, use --keep-subjects")
	}
	if stay := l.sinksThatStay(); len(stay) > 0 {
		notes = append(notes, fmt.Sprintf("the results in %s are kept. For the next run, use `--start earliest` to "+
			"write all windows again, use --resume-from-sink to continue after the existing results, or choose another sink", words.List(stay, 3)))
	}
	for _, way := range byHand {
		if l.has(func(i *Item) bool { return i.Kept != "" && way.applies(i) }) {
			notes = append(notes, fmt.Sprintf("if you are sure that nobody needs a kept %s, delete it with: %s", way.what, way.command))
		}
	}
	return notes
}

func restartNote(outputs []*Item) string {
	var readers []string
	for _, item := range outputs {
		readers = append(readers, item.Readers...)
	}
	slices.Sort(readers)
	note := "restart the running consumers of the deleted topics afterwards, because they may keep their old positions and miss new results"
	if len(readers) > 0 {
		note += ". These consumer groups have offsets in them: " + words.List(slices.Compact(readers), 10)
	}
	return note
}

// sinksThatStay returns the kept sinks in which the next start will find results of its pipeline, but no offsets that
// go with them. Some are kept without reading them, so the checkpoints count too.
func (l *List) sinksThatStay() (stay []string) {
	for _, p := range l.request.Plans {
		sources := l.sourcesByOutput(p)
		ranWith := l.ranWith(p)
		for _, i := range l.Items {
			_, isOfSource := sources[i.Name]
			hasResults := i.seen.named || ranWith[i.Name] && !i.empty
			if i.Plan == p && i.Kind == Sink && i.Kept != "" && isOfSource && hasResults {
				stay = append(stay, i.Name)
			}
		}
	}
	slices.Sort(stay)
	return slices.Compact(stay)
}
