package initspec

// This file draws streams of distinct events with retries. Their first 500 records are often calm, and the bursts that
// would show a wrong identity come later.

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// traffic describes a stream.
type traffic struct {
	idName     string // "": the events have no id
	idOf       string // what the id names: an "event", its "sender", the "sequence" number at its sender, or an "order" of several events
	idForm     string // uuid, prefixed, text, integer or huge
	isUsualID  bool   // a reader would take the id for that of the event, whatever it really names
	sender     string // the field that names the sender, or ""
	senders    int
	isKeyed    bool // the Kafka key names the sender
	partitions int
	wrapping   string // plain, payload, cloudevents, debezium, array or batch
	extra      string // further members of each event, in which <n> is its number
	sparse     string // "null" or "optional": how some events lack a further member
	transport  string // further members, in which <try> and <sent> change in a retry
	isEqual    bool   // all events have the same quantity
	lacksIDs   bool   // a few events have no id, or an empty one
	lacksTimes bool   // a few events have no time

	gap        time.Duration // between events, outside bursts
	resolution time.Duration // of the event time; 0: the events have none
	disorder   time.Duration // every 40th event is held up for this long, at most
	burstsFrom int           // the first event that may be part of a burst
	straggles  bool          // after the sample, a few events are held up for hours
	retryEvery int
	retryAfter time.Duration // at most
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawTraffic(r *rand.Rand) traffic {
	tr := traffic{
		idOf:       pick(r, "event", "event", "sender", "sequence", "order"),
		idForm:     pick(r, "uuid", "uuid", "prefixed", "text", "integer", "huge"),
		sender:     pick(r, "", "customer", "device", "origin"),
		senders:    pick(r, 1, 4, 60, 10_000, 1_000_000),
		isKeyed:    pick(r, true, false),
		partitions: pick(r, 1, 3, 8),
		wrapping:   pick(r, "plain", "plain", "plain", "payload", "cloudevents", "debezium", "array", "batch"),
		extra:      pick(r, "", "", `,"region":"eu","price":0.25`, `,"items":[<n>]`, `,"meta":{"note":"n<n>"}`),
		sparse:     pick(r, "", "null", "optional"),
		transport:  pick(r, "", "", `,"attempt":<try>`, `,"sent_at":"<sent>"`, `,"http":{"request_id":"r<n>-<try>"}`),
		isUsualID:  pick(r, true, false),
		isEqual:    pick(r, true, false),
		lacksIDs:   r.IntN(4) == 0,
		lacksTimes: r.IntN(10) == 0,
		gap:        pick(r, 5*time.Millisecond, 200*time.Millisecond, 1500*time.Millisecond, 70*time.Second),
		resolution: pick(r, 0, time.Millisecond, time.Millisecond, time.Second, time.Second, time.Minute),
		disorder:   pick(r, 0, 0, 3*time.Second, 40*time.Second),
		burstsFrom: pick(r, 0, sampleRecords, sampleRecords),
		straggles:  r.IntN(4) == 0,
		retryEvery: pick(r, 1, 10, 50, 2000),
		retryAfter: pick(r, time.Millisecond, time.Second, 5*time.Minute, 3*time.Hour),
	}
	// A name such as "id" says nothing, so a reader goes by the values.
	isBare := r.IntN(3) == 0
	switch {
	case isBare:
		tr.idName = pick(r, "id", "id", "_id", "uuid")
		tr.isUsualID = tr.idForm == "uuid" || tr.idForm == "prefixed"
	case tr.isUsualID:
		tr.idName = pick(r, "event_id", "eventId", "message_id", "idempotency_key", "transaction_id", "request_id")
	default:
		tr.idName = pick(r, "", "seq", "trace_id", "order_id", "device_id", "customer_id")
	}
	return tr
}

// delivery is a record with the truth about it.
type delivery struct {
	*kgo.Record
	events    int64
	isRetry   bool
	lacksTime bool
	lacksID   bool
	at        time.Time // of the event, as it is written
	heldUp    time.Duration
}

// event is one thing that has happened.
type event struct {
	n, sender, sequence, order int
	at                         time.Time
}

// deliveries returns the records of n events, in the order of their arrival.
func (tr traffic) deliveries(r *rand.Rand, n int) (all []delivery) {
	e := event{at: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	sequences := map[int]int{}
	for e.n = range n {
		isInBurst := e.n >= tr.burstsFrom && r.IntN(3) == 0
		if !isInBurst {
			e.at = e.at.Add(tr.gap)
			e.order++
		}
		if !isInBurst || r.IntN(2) == 0 {
			e.sender = r.IntN(tr.senders)
		}
		sequences[e.sender]++
		e.sequence = sequences[e.sender] + e.sender%1000

		d := tr.deliver(r, e)
		all = append(all, d.sent(1, 0))
		if r.IntN(tr.retryEvery) == 0 {
			all = append(all, d.sent(2, time.Duration(r.Int64N(int64(tr.retryAfter)))))
		}
	}
	slices.SortStableFunc(all, func(a, b delivery) int { return a.Timestamp.Compare(b.Timestamp) })
	return all
}

// sent returns one attempt at a delivery. The first has the number 1.
func (d delivery) sent(try int, after time.Duration) delivery {
	record := *d.Record
	record.Timestamp = record.Timestamp.Add(after).Truncate(time.Millisecond)
	value := strings.ReplaceAll(string(record.Value), "<try>", fmt.Sprint(try))
	record.Value = []byte(strings.ReplaceAll(value, "<sent>", record.Timestamp.Format(time.RFC3339Nano)))
	d.Record = &record
	d.isRetry = try > 1
	return d
}

func (tr traffic) deliver(r *rand.Rand, e event) delivery {
	d := delivery{Record: &kgo.Record{Topic: "events", Partition: int32(r.IntN(tr.partitions))}}
	if tr.isKeyed {
		d.Key = fmt.Appendf(nil, "s%d", e.sender)
		d.Partition = int32(e.sender % tr.partitions)
	}
	switch {
	case tr.straggles && e.n > sampleRecords && r.IntN(1000) == 0:
		d.heldUp = 3 * time.Hour
	case e.n%40 == 20:
		d.heldUp = time.Duration(r.Float64() * float64(tr.disorder)).Truncate(time.Millisecond) // Kafka has no finer timestamps.
	}
	d.Timestamp = e.at.Add(d.heldUp)
	value, events := tr.value(r, e)
	d.Value = []byte(value)
	d.events = events
	d.lacksTime = tr.timeMember("at", e) == ""
	d.lacksID = tr.wrapping != "cloudevents" && tr.countIDs(value) < int(events)
	d.at = e.at.Truncate(tr.resolution)
	return d
}

// countIDs returns how many events in the value of a record have an id that is neither null nor empty.
func (tr traffic) countIDs(value string) int {
	key := `,"` + tr.idName + `":`
	return strings.Count(value, key) - strings.Count(value, key+"null") - strings.Count(value, key+`""`)
}

// value returns the value of a record, and the number of events in it.
func (tr traffic) value(r *rand.Rand, e event) (string, int64) {
	object := tr.object(r, e)
	isOdd := e.n > 2*sampleRecords && r.IntN(50) == 0
	switch tr.wrapping {
	case "payload":
		if isOdd {
			object = "null"
		}
		return fmt.Sprintf(`{"payload":%s%s}`, object, tr.timeMember("at", e)), 1
	case "cloudevents":
		data := `,"data":` + object
		if isOdd {
			data = pick(r, "", `,"data":null`)
		}
		return fmt.Sprintf(`{"specversion":"1.0","type":"use","source":"/s%d","id":"%d"%s%s}`, e.sender, e.sequence, tr.timeMember("time", e), data), 1
	case "debezium":
		if isOdd {
			return fmt.Sprintf(`{"op":%q,"after":%s}`, pick(r, "u", "r"), object), 1
		}
		return `{"op":"c","after":` + object + "}", 1
	case "array", "batch":
		e.n += 1e6
		e.sequence += 1e6
		both := "[" + object + "," + tr.object(r, e) + "]"
		if tr.wrapping == "batch" {
			both = fmt.Sprintf(`{"id":%s,"events":%s}`, idIn("uuid", e.sender), both)
		}
		return both, 2
	}
	return object, 1
}

func (tr traffic) object(r *rand.Rand, e event) string {
	quantity := 1
	if !tr.isEqual {
		quantity += r.IntN(5)
	}
	// Nothing could tell an event from a retry if it had the id, the time and all values of another one. So where an id
	// passes for that of an event without being one, as an empty string does, the events differ in one value.
	differs := tr.idOf == "event" || tr.idOf == "sequence" && (tr.isKeyed || tr.sender != "") || strings.Contains(tr.extra, "<n>")
	id := idIn(tr.idForm, map[string]int{"event": e.n, "sender": e.sender, "sequence": e.sequence, "order": e.order}[tr.idOf])
	if tr.lacksIDs && e.n >= tr.burstsFrom && r.IntN(30) == 0 {
		id = pick(r, "", "null", `""`)
	}
	if tr.isUsualID && (!differs || id == `""`) {
		quantity = e.n * 7919 % 2_000_003
	}

	members := fmt.Sprintf(`"qty":%d`, quantity) + strings.ReplaceAll(tr.extra+tr.transport, "<n>", fmt.Sprint(e.n))
	switch {
	case tr.sparse == "null" && e.n%50 == 3:
		members += `,"coupon":null`
	case tr.sparse == "null", tr.sparse == "optional" && e.n%3 == 0:
		members += `,"coupon":"spring"`
	}
	if tr.idName != "" && id != "" {
		members += fmt.Sprintf(`,%q:%s`, tr.idName, id)
	}
	if tr.sender != "" {
		members += fmt.Sprintf(`,%q:"s%d"`, tr.sender, e.sender)
	}
	if tr.wrapping != "payload" && tr.wrapping != "cloudevents" {
		members += tr.timeMember("at", e)
	}
	return "{" + members + "}"
}

func (tr traffic) timeMember(name string, e event) string {
	if tr.resolution == 0 || tr.lacksTimes && e.n%100 == 7 {
		return ""
	}
	return fmt.Sprintf(`,%q:%q`, name, e.at.Truncate(tr.resolution).Format(time.RFC3339Nano))
}

// idIn returns the nth id of a form, in JSON.
func idIn(form string, n int) string {
	switch form {
	case "uuid":
		h := sha256.Sum256(fmt.Append(nil, n))
		return fmt.Sprintf(`"%x-%x-%x-%x-%x"`, h[:4], h[4:6], h[6:8], h[8:10], h[10:16])
	case "prefixed":
		return fmt.Sprintf(`"evt_%x"`, n)
	case "text":
		return fmt.Sprintf(`"x%d"`, n)
	case "huge": // Hundreds of these have the same nearest double.
		return fmt.Sprint(int64(1<<62) + int64(n))
	}
	return fmt.Sprint(n)
}
