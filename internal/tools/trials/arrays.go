//go:build unix

package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// gatewaySource reads the records of gateways. Each of their readings is a row.
const gatewaySource = "format: json, within: devices.readings, time: {field: at, unit: ms}, fields: value, derive: {device: $record.devices.id}"

// bindArrays is the trial of kills on records that hold several readings. These lie in several windows,
// so a replay begins with records of which some readings are written already.
func bindArrays(fs *flag.FlagSet) func(context.Context, *stage) error {
	k := &kills{least: 2 * time.Second, most: 6 * time.Second, restart: time.Second}
	fs.IntVar(&k.kills, "kills", 20, "`NUMBER` of kills")
	fs.IntVar(&k.topics, "topics", 2, "`NUMBER` of topics")
	return k.runOnArrays
}

func (k *kills) runOnArrays(ctx context.Context, s *stage) error {
	s.format, s.reads = "json", gatewaySource
	random := rand.New(rand.NewPCG(uint64(s.seed), 0))
	d, err := s.disturb(ctx, k.topics, "3s", "60s")
	if err != nil {
		return err
	}
	points, err := s.points(ctx, d.first)
	if err != nil {
		return err
	}
	g := &gateways{random: rand.New(rand.NewPCG(uint64(s.seed), 1)), readings: map[window]int64{}}
	producing, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, 1)
	go func() { done <- g.produce(producing, s, d.topics) }()
	if err := d.begin(ctx, "w1", "w2"); err != nil {
		return err
	}
	d.heads()
	if err := k.killing(ctx, d, random, schedule(random, points, k.kills), nil); err != nil {
		return err
	}
	stop()
	if err := <-done; err != nil {
		return err
	}
	if err := d.end(ctx); err != nil {
		return err
	}
	d.hits(points)
	return g.compare(ctx, d)
}

// gateways writes records, and counts their readings.
type gateways struct {
	random   *rand.Rand
	readings map[window]int64 // without keys
	all      int64
}

// produce writes a record to each partition every 10 ms, until ctx ends.
func (g *gateways) produce(ctx context.Context, s *stage, topics []string) error {
	client, err := kgo.NewClient(s.options(kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for pause(ctx, 10*time.Millisecond) == nil {
		var records []*kgo.Record
		for _, topic := range topics {
			for partition := range int32(partitions) {
				records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: g.value(topic)})
			}
		}
		if err := client.ProduceSync(context.WithoutCancel(ctx), records...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// value has up to 3 devices, each with up to 9 readings of the last 2 s.
func (g *gateways) value(topic string) []byte {
	devices := make([]string, g.random.IntN(4))
	for id := range devices {
		readings := make([]string, g.random.IntN(10))
		for i := range readings {
			at := time.Now().UnixMilli() - g.random.Int64N(2000)
			readings[i] = fmt.Sprintf(`{"at":%d,"value":%v}`, at, g.random.NormFloat64())
			g.readings[window{topic: topic, end: at/1000*1000 + 1000}]++
			g.all++
		}
		devices[id] = fmt.Sprintf(`{"id":%d,"readings":[%s]}`, id, strings.Join(readings, ","))
	}
	return fmt.Appendf(nil, `{"devices":[%s]}`, strings.Join(devices, ","))
}

// compare compares the results with the readings that were written, and with an undisturbed run.
func (g *gateways) compare(ctx context.Context, d *disturbed) error {
	first, second, err := d.both(ctx)
	if err != nil {
		return err
	}
	var wrong []string
	for w, r := range first.windows {
		if want := g.readings[window{topic: w.topic, end: w.end}]; r.count != want {
			wrong = append(wrong, fmt.Sprintf("%v: %d readings, want %d", w, r.count, want))
		}
	}
	d.check(len(first.twice) == 0, "%d windows, each once under read_committed (%d repeated)", len(first.windows), len(first.twice))
	d.check(first.counted == g.all && len(wrong) == 0, "%d readings produced, %d counted; %d windows have another count", g.all, first.counted, len(wrong))
	d.list(wrong)
	different := differences(first, second, nil)
	d.check(len(different) == 0, "values bit-equal to the undisturbed run (%d windows differ)", len(different))
	d.list(different)
	return nil
}
