// Package nexmark provides the events and the windowed queries of Nexmark, a public benchmark for stream processors
// that models an online auction. The workloads and the comparison with Flink both take them from here.
//
// The events follow the model and the default settings of https://github.com/nexmark/nexmark, and are encoded the way
// Flink writes them to Kafka. They have the same distributions as the published events, but not the same values,
// because the published generator has no seed. A bid looks like this:
//
//	{"event_type":2,"person":null,"auction":null,"bid":{"auction":1100,"bidder":1001,"price":73134,"channel":"Apple",
//	"url":"https://www.nexmark.com/wq_/kzd/mxoa/item.htm?query=1","dateTime":"2026-01-01 00:00:00.17","extra":"..."}}
package nexmark

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"time"
)

// Rate is the number of events per second of event time.
const Rate = 10_000

// Events come in rounds of one person, three auctions and 46 bids.
const (
	roundEvents   = 50
	roundAuctions = 3
)

const (
	firstID       = 1000 // of both people and auctions
	firstCategory = 10
	categories    = 5
	activePeople  = 1000 // only this many of the newest people sell and bid
	openAuctions  = 100  // only this many of the newest auctions receive bids
	idLead        = 10   // an event may refer to this many ids that have yet to be announced
	hotEvery      = 100  // a new auction or person becomes the hot one after this many ids
	coldChannels  = 10_000
)

// The field `extra` pads events to these average sizes in bytes. The model counts 8 bytes for a number or a time, and
// nothing for field names, channels or URLs, so the JSON is considerably longer.
const (
	personSize  = 200
	auctionSize = 500
	bidSize     = 100
)

// Generator produces a sequence of events that depends only on its source of randomness and the times it is given.
type Generator struct {
	random  *rand.Rand
	count   int64 // the number of events so far
	hot     []channel
	cold    []channel
	padding string // every `extra` is a part of this text
}

// channel is a site that bids come from.
type channel struct{ name, url string }

// NewGenerator returns a generator that starts with the first person.
func NewGenerator(random *rand.Rand) *Generator {
	g := &Generator{random: random, padding: newPadding(random)}
	for _, name := range []string{"Apple", "Baidu", "Facebook", "Google"} {
		g.hot = append(g.hot, channel{name, g.url()})
	}
	for i := range uint32(coldChannels) {
		url := g.url()
		if g.chance(0.9) {
			url += fmt.Sprint("&channel_id=", bits.Reverse32(i)>>1)
		}
		g.cold = append(g.cold, channel{fmt.Sprint("channel-", i), url})
	}
	return g
}

// Append appends the next event as JSON, with the given event time.
func (g *Generator) Append(b []byte, at time.Time) []byte {
	round := g.count / roundEvents
	place := g.count % roundEvents
	g.count++
	switch {
	case place == 0:
		return g.appendPerson(b, round, at)
	case place <= roundAuctions:
		return g.appendAuction(b, round, round*roundAuctions+place-1, at)
	default:
		return g.appendBid(b, round, (round+1)*roundAuctions-1, at)
	}
}

func (g *Generator) appendPerson(b []byte, person int64, at time.Time) []byte {
	name := g.oneOf("Ada", "Bruno", "Chloe", "Imran", "Mei") + " " + g.oneOf("Baker", "Costa", "Larsen", "Novak", "Okafor")
	email := g.text(6, ' ') + "@" + g.text(4, ' ') + ".com"
	card := fmt.Sprintf("%04d %04d %04d %04d", g.random.IntN(1e4), g.random.IntN(1e4), g.random.IntN(1e4), g.random.IntN(1e4))
	city := g.oneOf("Tucson", "Sacramento", "Nampa", "Eugene", "Spokane", "Laramie")
	state := g.oneOf("AZ", "CA", "ID", "OR", "WA", "WY")
	extra := g.extra(personSize - 8 - len(name+email+card+city+state))
	return fmt.Appendf(b, `{"event_type":0,"person":{"id":%d,"name":"%s","emailAddress":"%s","creditCard":"%s",`+
		`"city":"%s","state":"%s","dateTime":"%s","extra":"%s"},"auction":null,"bid":null}`,
		firstID+person, name, email, card, city, state, timestamp(at), extra)
}

func (g *Generator) appendAuction(b []byte, newestPerson, auction int64, at time.Time) []byte {
	seller := hotID(newestPerson)
	if g.chance(0.25) {
		seller = g.recentID(newestPerson, activePeople)
	}
	// On average, an auction lasts until openAuctions more have been opened.
	const meanMillis = 1000 * openAuctions * roundEvents / roundAuctions / Rate
	expires := at.Add(time.Duration(1+g.random.IntN(2*meanMillis)) * time.Millisecond)
	item := g.text(19, ' ')
	description := g.text(99, ' ')
	initial := g.price()
	reserve := initial + g.price()
	category := firstCategory + g.random.IntN(categories)
	extra := g.extra(auctionSize - 6*8 - len(item) - len(description))
	return fmt.Appendf(b, `{"event_type":1,"person":null,"auction":{"id":%d,"itemName":"%s","description":"%s",`+
		`"initialBid":%d,"reserve":%d,"dateTime":"%s","expires":"%s","seller":%d,"category":%d,"extra":"%s"},"bid":null}`,
		firstID+auction, item, description, initial, reserve, timestamp(at), timestamp(expires), firstID+seller, category, extra)
}

func (g *Generator) appendBid(b []byte, newestPerson, newestAuction int64, at time.Time) []byte {
	auction := hotID(newestAuction)
	if g.chance(0.5) {
		auction = g.recentID(newestAuction, openAuctions+1)
	}
	bidder := hotID(newestPerson) + 1 // the person after the hot seller
	if g.chance(0.25) {
		bidder = g.recentID(newestPerson, activePeople)
	}
	channels := g.hot
	if g.chance(0.5) {
		channels = g.cold
	}
	from := channels[g.random.IntN(len(channels))]
	price := g.price()
	extra := g.extra(bidSize - 4*8)
	return fmt.Appendf(b, `{"event_type":2,"person":null,"auction":null,"bid":{"auction":%d,"bidder":%d,"price":%d,`+
		`"channel":"%s","url":"%s","dateTime":"%s","extra":"%s"}}`,
		firstID+auction, firstID+bidder, price, from.name, from.url, timestamp(at), extra)
}

// hotID returns the id that currently gets most of the traffic. Like recentID, it counts ids from 0.
func hotID(newest int64) int64 { return newest - newest%hotEvery }

// recentID picks one of the n newest ids, or one of those that are about to be announced.
func (g *Generator) recentID(newest, n int64) int64 {
	oldest := max(newest-n+1, 0)
	return oldest + g.random.Int64N(newest+idLead-oldest+1)
}

// price returns between one and a million dollars, in cents. Every order of magnitude is equally likely.
func (g *Generator) price() int64 {
	return int64(math.Round(math.Pow(10, 2+6*g.random.Float64())))
}

func (g *Generator) chance(p float64) bool { return g.random.Float64() < p }
