package plan_test

import (
	"encoding/json"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file has the commands with which the cases of cases_test.go change their cluster:
//
//	cluster acls|SETTING=VALUE                      comes first, for brokers with permissions or with a setting
//	topic NAME PARTITIONS [SETTING=VALUE...]
//	put TOPIC[/PARTITION] FROM COUNT STEP | VALUE   FROM is relative to the beginning of the case, such as -1h
//	trim TOPIC OFFSET                               removes records, as retention does
//	delete TOPIC
//	deny TOPIC read|all                             takes a permission from all later commands
//	forget-registries                               leaves the registries out of their configuration
//	cap DAYS                                        makes the brokers refuse new topics with a longer retention
//	run [-keep-open] | EDITS                        runs a worker to the end of the topics, and closes the windows
//	start | EDITS                                   starts a worker that runs until the case ends
//	backfill AGO AGO | EDITS                        overwrites the results between two times, such as 2h and 1h
//
// In the value and the key of a record, $i is its number, $i%3 is the remainder of that, and $ms is its timestamp.

var beginning = time.UnixMilli(world.LoadedHour)

func (p *player) world() *world.World {
	if p.cluster == nil {
		p.cluster = world.New(p.t, 1, nil)
	}
	return p.cluster
}

func (p *player) makeCluster(kind string) {
	if name, value, isSetting := strings.Cut(kind, "="); isSetting {
		p.cluster = world.NewGuarded(p.t, 1, nil, nil, kfake.BrokerConfigs(map[string]string{name: value}))
		return
	}
	p.cluster = world.NewWithACLs(p.t, 1, nil)
	p.changes = append(p.changes, program.AsWorker)
}

func (p *player) changeCluster(c command) {
	if c.name == "cluster" {
		p.makeCluster(c.args[0])
		return
	}
	w := p.world()
	ctx := p.t.Context()
	switch c.name {
	case "topic":
		settings := map[string]string{}
		for _, setting := range c.args[2:] {
			name, value, _ := strings.Cut(setting, "=")
			settings[name] = value
		}
		p.must(w.Fake.CreateTopic(c.args[0], int32(p.number(c.args[1])), settings))
	case "put":
		p.put(c)
	case "trim":
		w.DeleteBefore(c.args[0], int64(p.number(c.args[1])))
	case "delete":
		_, err := kadm.NewClient(w.Client).DeleteTopic(ctx, c.args[0])
		p.must(err)
	case "deny":
		operations := map[string]kadm.ACLOperation{"read": kadm.OpRead, "all": kadm.OpAll}
		w.Deny(c.args[0], operations[c.args[1]])
	case "forget-registries":
		p.changes = append(p.changes, func(cfg *kafka.Config) { cfg.Registries = nil })
	case "cap":
		w.Enforce(world.RetentionPolicy{Days: int64(p.number(c.args[0]))})
	case "run":
		cfg := p.config(false)
		cfg.UntilEnd = true
		cfg.CloseOpen = !c.options.KeepOpen
		_, err := kafka.Run(ctx, cfg, p.plans(p.edited(c.after)))
		p.must(err)
	case "start":
		worker := program.Launch(w, nil, p.plans(p.edited(c.after))...)
		p.t.Cleanup(func() { p.must(worker.Stop()) })
		time.Sleep(5 * time.Second)
	case "backfill":
		request := backfill.Request{From: p.moment(c.args[0]), To: p.moment(c.args[1]), Mode: backfill.Overwrite}
		_, err := supervisor.Backfill(ctx, p.config(false), p.plans(p.edited(c.after)), request)
		p.must(err)
	default:
		p.t.Fatalf("there is no command %q", c.name)
	}
}

func (p *player) number(text string) int {
	n, err := strconv.Atoi(text)
	p.must(err)
	return n
}

func (p *player) duration(text string) time.Duration {
	d, err := spec.ParseDuration(text)
	p.must(err)
	return d
}

func (p *player) moment(ago string) time.Time {
	return beginning.Add(-p.duration(strings.TrimPrefix(ago, "-")))
}

var variable = regexp.MustCompile(`\$ms|\$i(%\d+)?`)

func (p *player) put(c command) {
	topic, partition, hasPartition := strings.Cut(c.args[0], "/")
	encode := p.encoder(c, topic)
	var records []*kgo.Record
	for i := range p.number(c.args[2]) {
		r := &kgo.Record{Topic: topic, Timestamp: p.moment(c.args[1]).Add(time.Duration(i) * p.duration(c.args[3]))}
		expand := func(name string) string {
			if name == "$ms" {
				return strconv.FormatInt(r.Timestamp.UnixMilli(), 10)
			}
			if _, modulus, ok := strings.Cut(name, "%"); ok {
				return strconv.Itoa(i % p.number(modulus))
			}
			return strconv.Itoa(i)
		}
		r.Value = encode(variable.ReplaceAllStringFunc(c.after[0], expand))
		if hasPartition {
			r.Partition = int32(p.number(partition))
		}
		if c.key != "" {
			r.Key = []byte(variable.ReplaceAllStringFunc(c.key, expand))
		}
		if c.header != "" {
			name, value, _ := strings.Cut(c.header, "=")
			r.Headers = []kgo.RecordHeader{{Key: name, Value: []byte(value)}}
		}
		records = append(records, r)
	}
	p.must(p.cluster.Client.ProduceSync(p.t.Context(), records...).FirstErr())
}

// encoder registers the schema that a command names, if any, and returns what turns a text into a value of the topic.
func (p *player) encoder(c command, topic string) func(string) []byte {
	if c.avro+c.protobuf == "" {
		return func(text string) []byte { return []byte(text) }
	}
	schema, err := os.ReadFile(c.avro + c.protobuf)
	p.must(err)
	if c.protobuf != "" {
		return func(text string) []byte {
			return []byte(p.cluster.Framed(topic, sr.TypeProtobuf, string(schema), text)[0])
		}
	}
	id := p.cluster.Register(string(schema), topic)
	writer := avro.MustParse(string(schema))
	return func(text string) []byte {
		var record map[string]any
		p.must(json.Unmarshal([]byte(text), &record))
		body, err := writer.Encode(record)
		p.must(err)
		return world.Framed(id, body...)
	}
}
