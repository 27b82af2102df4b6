package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestMissingPartitionIsNamedWithItsRepair(t *testing.T) {
	name := strings.Repeat("é", 31)
	server := &pgconn.PgError{Code: "23514", Routine: "ExecFindPartition", SchemaName: "Bills", TableName: name, Detail: "2025-12-01"}
	want := `CREATE TABLE "Bills"."` + strings.Repeat("é", 27) + `_default" PARTITION OF "Bills"."` + name + `" DEFAULT;`
	got := new(Database).explain(server).(*Error)
	if !strings.Contains(got.Message, server.Detail) || got.SQL != want || got.Temporary() {
		t.Errorf("got %#v", got)
	}
}
