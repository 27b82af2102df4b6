package preflight_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Brokers with which a window could be written twice are refused at the start, in plain words.
func TestBrokersThatDoNotSuit(t *testing.T) {
	none := kversion.Stable()
	for _, key := range []kmsg.Key{kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.TxnOffsetCommit} {
		none.SetMaxKeyVersion(int16(key), -1)
	}
	for want, versions := range map[string]*kversion.Versions{
		"": kversion.V2_5_0(),
		"broker 0 is older than Apache Kafka 2.5, so a worker":                                                                kversion.V2_4_0(),
		"the brokers do not support transactions (no AddPartitionsToTxn, no AddOffsetsToTxn, no EndTxn, no TxnOffsetCommit),": none,
	} {
		w := world.NewGuarded(t, 1, world.TwoTopics(), nil, kfake.MaxVersions(versions))
		w.FeedAll(20, world.Sources...)
		_, err := program.UntilEnd(w, nil)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	}
}
