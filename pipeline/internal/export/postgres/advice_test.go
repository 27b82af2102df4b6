package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestMissingPartitionIsTheSameForEveryRow(t *testing.T) {
	name := strings.Repeat("é", 31)
	explain := func(detail string) Error {
		server := &pgconn.PgError{Code: "23514", Routine: "ExecFindPartition", SchemaName: "Bills", TableName: name, Detail: detail}
		return *new(Database).explain(server).(*Error)
	}
	want := `CREATE TABLE "Bills"."` + strings.Repeat("é", 27) + `_default" PARTITION OF "Bills"."` + name + `" DEFAULT;`
	got := explain("one row")
	if got != explain("another row") || got.SQL != want || got.Temporary() {
		t.Errorf("got %#v", got)
	}
}
