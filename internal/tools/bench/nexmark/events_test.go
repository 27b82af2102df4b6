package nexmark

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// These are the approximate mean and an upper bound of the size of an encoded event.
const (
	meanBytes = 333
	maxBytes  = 900
)

var midnight = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func generate(seed uint64, events int) (text []byte) {
	g := NewGenerator(rand.New(rand.NewPCG(seed, 0)))
	for i := range events {
		text = g.Append(text, midnight.Add(time.Duration(i)*time.Second/Rate))
		text = append(text, '\n')
	}
	return text
}

// event has the fields that the tests look at.
type event struct {
	Type   int `json:"event_type"`
	Person *struct {
		ID                                                 int
		Name, EmailAddress, CreditCard, City, State, Extra string
	}
	Auction *struct {
		ID, Seller, Category         int
		ItemName, Description, Extra string
	}
	Bid *struct {
		Auction, Bidder, Price int
		Channel, URL, Extra    string
	}
}

// observations collects values by name, so that their means can be compared with the model.
type observations map[string][]int

func (o observations) add(name string, value int) { o[name] = append(o[name], value) }

func (o observations) share(name string, holds bool) {
	if holds {
		o.add(name, 1)
	} else {
		o.add(name, 0)
	}
}

func (o observations) mean(name string) float64 {
	sum := 0
	for _, value := range o[name] {
		sum += value
	}
	return float64(sum) / float64(len(o[name]))
}

// The expected figures are those of the published model.
func TestEventsFollowTheModel(t *testing.T) {
	o := observations{}
	channels := map[string]bool{}
	newestPerson := 999
	newestAuction := 999
	for line := range bytes.Lines(generate(1, 100_000)) {
		var e event
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		o.add("bytes", len(line))
		o.share("within maxBytes", len(line) <= maxBytes)
		o.share("people", e.Person != nil)
		o.share("auctions", e.Auction != nil)
		o.share("bids", e.Bid != nil)
		switch e.Type {
		case 0:
			p := e.Person
			newestPerson++
			o.share("consecutive ids", p.ID == newestPerson)
			o.add("person size", 8+len(p.Name+p.EmailAddress+p.CreditCard+p.City+p.State+p.Extra))
		case 1:
			a := e.Auction
			newestAuction++
			o.share("consecutive ids", a.ID == newestAuction)
			o.share("hot seller", a.Seller == newestPerson/100*100)
			o.add("category", a.Category)
			o.add("auction size", 48+len(a.ItemName+a.Description+a.Extra))
		default:
			b := e.Bid
			channels[b.Channel] = true
			o.share("hot auction", b.Auction == newestAuction/100*100)
			o.share("hot bidder", b.Bidder == newestPerson/100*100+1)
			o.share("hot channel", !strings.HasPrefix(b.Channel, "channel-"))
			o.share("open auction", b.Auction >= newestAuction-100 && b.Auction <= newestAuction+10)
			o.share("active bidder", b.Bidder > newestPerson-1000 && b.Bidder <= newestPerson+10)
			o.share("channel id in the URL", strings.Contains(b.URL, "&channel_id="))
			o.share("price in range", b.Price >= 100 && b.Price <= 100_000_000)
			o.share("low price", b.Price < 10_000)
			o.share("high price", b.Price >= 1_000_000)
			o.share("backslash", strings.Contains(b.Extra, `\`))
			o.add("bid size", 32+len(b.Extra))
		}
	}
	o.add("channels", len(channels))

	f := func(name string, want, tolerance float64) {
		t.Helper()
		if got := o.mean(name); math.IsNaN(got) || math.Abs(got-want) > tolerance {
			t.Errorf("%s: got %v, want %v ± %v", name, got, want, tolerance)
		}
	}
	f("people", 1.0/50, 0)
	f("auctions", 3.0/50, 0)
	f("bids", 46.0/50, 0)
	f("consecutive ids", 1, 0)
	f("open auction", 1, 0)
	f("active bidder", 1, 0)
	f("price in range", 1, 0)
	f("hot seller", 0.75, 0.02)
	f("hot bidder", 0.75, 0.01)
	f("hot auction", 0.5, 0.01)
	f("hot channel", 0.5, 0.01)
	f("channel id in the URL", 0.45, 0.01)
	f("low price", 1.0/3, 0.01)
	f("high price", 1.0/3, 0.01)
	f("bytes", meanBytes, 5)
	f("within maxBytes", 1, 0)
	f("category", 12, 0.1)
	f("person size", 200, 2)
	f("auction size", 500, 3)
	f("bid size", 100, 1)
	f("backslash", 0.73, 0.02) // one of 52 characters, in 68 of them
	f("channels", 9904, 40)    // 46,000 bids miss 1% of the 10,000 cold channels
}

func TestEventsDependOnlyOnTheSeed(t *testing.T) {
	events := generate(1, 100)
	if !bytes.Equal(events, generate(1, 100)) {
		t.Error("the same seed gives different events")
	}
	if bytes.Equal(events, generate(2, 100)) {
		t.Error("another seed gives the same events")
	}
}

func TestTimestamp(t *testing.T) {
	for ms, want := range map[int]string{0: "00", 100: "00.1", 120: "00.12", 1003: "01.003"} {
		if got := timestamp(midnight.Add(time.Duration(ms) * time.Millisecond)); got != "2026-01-01 00:00:"+want {
			t.Errorf("%d ms after midnight is written as %s", ms, got)
		}
	}
}
