package plan

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMirroredSources(t *testing.T) {
	const workers = "heartbeats mm2-configs.site.internal mm2-offsets.site.internal mm2-status.site.internal "
	for name, c := range map[string]struct{ topic, others, header, idle, want string }{
		"a prefix":                   {"site.dome", workers + "site.checkpoints.internal site.heartbeats", "", "", "is mirrored"},
		"only the workers' topics":   {"site.dome", workers, "", "", "is mirrored"},
		"only checkpoints":           {"eu.west.dome", "eu.west.checkpoints.internal", "", "", "is mirrored"},
		"only heartbeats":            {"site.dome", "heartbeats site.heartbeats", "", "", "is mirrored"},
		"another separator":          {"site__dome", "site__checkpoints__internal", "", "", "is mirrored"},
		"a header":                   {"dome", "", "__mskmr", "", "is mirrored"},
		"copies keep their names":    {"dome", workers + "site.checkpoints.internal site.heartbeats", "", "", "may be mirrored"},
		"only heartbeats are copied": {"dome", workers + "site.heartbeats", "", "", "may be mirrored"},
		"idle is chosen":             {"site.dome", workers, "", "idle: 15m", ""},
		"the default is chosen":      {"site.dome", workers, "", "idle: 10s", ""},
		"a dot":                      {"lsst.sal.dome", "lsst.sal.mount", "trace", "", ""},
		"heartbeats of a producer":   {"app.dome", "app.heartbeats", "", "", ""},
		"a local topic":              {"lsst.dome", workers + "site.checkpoints.internal site.mount", "", "", ""},
		"an alias begins its name":   {"sites.dome", workers + "site.checkpoints.internal site.mount", "", "", ""},
		"the cluster it comes from":  {"dome", "heartbeats mm2-configs.center.internal mm2-offset-syncs.center.internal", "", "", ""},
	} {
		listed := kadm.TopicDetails{}
		for _, topic := range append(strings.Fields(c.others), c.topic) {
			listed[topic] = kadm.TopicDetail{Topic: topic}
		}
		tail := &cluster.Tail{Records: []*kgo.Record{{Headers: []kgo.RecordHeader{{Key: c.header}}}}}
		v := &version{Plan: testkit.Parsed(t, "pipelines:\n  p:\n    source: "+c.topic+"\n    window: 1m\n    operations: mean\n    "+c.idle+"\n")}
		v.topics = []*topic{{name: c.topic, mirrored: findMirrors(listed).of(c.topic, tail)}}
		found := v.mirroredSources()
		if (len(found) > 0) != (c.want != "") || len(found) > 0 && !strings.HasPrefix(found[0].Message, "Topic "+c.topic+" "+c.want) {
			t.Errorf("%s: %v, want %q", name, found, c.want)
		}
	}
}
