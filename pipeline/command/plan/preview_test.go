package plan

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
)

// slowDatabases takes a minute for each table.
type slowDatabases struct{}

func (slowDatabases) Survey(ctx context.Context, _ postgres.Wanted) (postgres.Survey, error) {
	return postgres.Survey{}, cluster.Pause(ctx, time.Minute)
}

func TestPlanWithASlowDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		surveyTen := func(ctx context.Context) (survey postgres.Survey, err error) {
			for i := 0; i < 10 && err == nil; i++ {
				survey, err = awaitedDatabases{slowDatabases{}}.Survey(ctx, postgres.Wanted{})
			}
			return survey, err
		}
		if _, err := inquiry.Limit(t.Context(), Patience, surveyTen); err != nil {
			t.Error(err)
		}
		if _, err := inquiry.Limit(t.Context(), time.Second, surveyTen); !strings.Contains(fmt.Sprint(err), "the database of an export") {
			t.Errorf("got %v", err)
		}
	})
}
