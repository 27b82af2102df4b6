package preflight_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestExcludedTopics(t *testing.T) {
	play(t, "excluded", func(s *scene) {
		s.topic("ta", xOne)
		s.topic("tb", xOne)
		tooShort := configured("tb", cluster.RetentionMS, "1000")
		shared := reading("'t*'") + ", sink: out"
		s.with(tooShort).check("a topic that only a pattern matches is skipped", shared, finding.SourceRetention)
		s.with(tooShort).check("one that the spec names holds up its sink", reading("[ta, tb]")+", sink: out", finding.SourceRetention)
		s.with(tooShort).check("but not another sink", reading("[ta, tb]"), finding.SourceRetention)
		s.with(tooShort, committed("g.p", cluster.Commits{{Topic: "tb"}: {}})).check("so does one that was read", shared, finding.SourceRetention)
		s.with(failing("Settings tb", errDown)).check("and one whose trouble may pass", shared, finding.Unavailable)
		s.with(tooShort, runningOn("ta")).check("a running pipeline excludes at once", shared, finding.SourceRetention)
		s.with(tooShort, failing("Tails tb", errDown)).check("a refused start lists all that is wrong", reading("tb", "time: at"), finding.SourceRetention, finding.Unavailable)
	})
}

func TestErrorNamesAtMostFiveTopics(t *testing.T) {
	const five = "topic a: the service is down\ntopic b: the service is down\ntopic c: the service is down\n" +
		"topic d: the service is down\ntopic e: the service is down"
	for names, want := range map[string]string{"": "<nil>", "abcde": five, "abcdef": five + "\nand 1 more topic", "abcdefg": five + "\nand 2 more topics"} {
		topics := preflight.Topics{{Name: "usable"}}
		for _, name := range names {
			topics = append(topics, &preflight.Topic{Name: string(name), Err: errDown})
		}
		if got := fmt.Sprint(topics.Err()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
