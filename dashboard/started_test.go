package dashboard

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/status"
)

func TestStartedz(t *testing.T) {
	bad := status.Unusable{Topics: 1, Why: "it is compacted"}
	var (
		reading   = status.Pipeline{State: status.Reading, Synced: 1}
		oneBad    = status.Pipeline{State: status.Reading, Synced: 1, Unusable: bad}
		rejoining = status.Pipeline{State: status.Joining, Synced: 1, Error: "no broker answers"}
		onlyBad   = status.Pipeline{State: status.Stopped, Error: "it is compacted", Unusable: bad}
		noTopic   = status.Pipeline{State: status.Preparing, Error: "no topic matches the source yet", Problems: []problems.Problem{{Code: finding.NoTopic}}}
		preparing = status.Pipeline{State: status.Preparing}
		joining   = status.Pipeline{State: status.Joining, Unusable: bad}
		noBrokers = status.Pipeline{State: status.Preparing, Error: "no broker answers"}
		refused   = status.Pipeline{State: status.Stopped, Error: "no permission"}
		unknownID = status.Pipeline{State: status.Preparing, Unusable: status.Unusable{Topics: 1, Why: "is it the right registry?"}}
		standsBy  = status.Pipeline{State: status.Preparing, Error: "no recent record can be used", Problems: []problems.Problem{{Code: finding.StandingBy}}}
	)
	f := func(want int, all ...status.Pipeline) {
		t.Helper()
		answer := httptest.NewRecorder()
		Handler(func() []status.Pipeline { return all }, prometheus.NewRegistry(), time.Now).
			ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/startedz", nil))
		if answer.Code != want {
			t.Errorf("%d, want %d: %s", answer.Code, want, answer.Body)
		}
	}
	f(200, oneBad)
	f(200, rejoining)
	f(200, onlyBad, noTopic)
	f(200, reading, refused)
	f(200, reading, unknownID)
	f(503, unknownID)
	f(503, unknownID, noTopic)
	f(503)
	f(503, reading, preparing)
	f(503, reading, joining)
	f(503, noBrokers)
	f(503, refused, noTopic)
	f(503, reading, standsBy)
}
