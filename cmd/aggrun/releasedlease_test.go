//go:build postgres

package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// This test continues an export whose aggrun_offsets has a lease, from the recordings in testdata/released/leases. Each
// ending depends on other columns of the lease. releasedexport_test.go has the pipeline, and says what the test needs.

const (
	leaseHolder  = "group.p.export@state"
	formerWriter = "former.p.export@state"
)

// recordLease lets one consumer group export the days up to 3 April, and another take over, which takes a minute. Both then
// have offsets in the table, so only the lease says which of them may write. The dump is made while 4 April is open, and
// Kafka is recorded two days later.
func recordLease(t *testing.T, file string) {
	t.Helper()
	e := newExportStage(t)
	e.sendDays(1, 2, 3)
	e.catchUp(e.path, "--group", "former")
	e.sendDays(4)
	e.catchUp(e.path, "--resume-from-sink")
	// A dump does not keep the OIDs of its tables, to which the lease refers.
	e.exec(`CREATE TABLE recorded_oids AS
		SELECT relname::text AS name, oid::bigint AS recorded FROM pg_class WHERE relname IN ('usage', 'aggrun_offsets')`)
	e.dump(dumpBeside(file))
	e.sendDays(5, 6)
	e.catchUp(e.path)
	e.save(file, exportedTopics, []string{"group.p", "group.p.export", "former.p", "former.p.export"})
}

// adoptOIDs replaces the recorded OIDs in the lease by those of the restored tables. The database then looks as it does in
// an ordinary upgrade, in which nothing is restored.
const adoptOIDs = `UPDATE aggrun_offsets SET
	next_offset = (SELECT name::regclass::bigint FROM recorded_oids WHERE recorded = next_offset),
	moved_offset = (SELECT name::regclass::bigint FROM recorded_oids WHERE recorded = moved_offset)
	WHERE partition = -1`

const (
	leaseHolders = `SELECT topic_id FROM aggrun_offsets WHERE partition = -1`
	daysOfMeterA = `SELECT concat_ws(' ', extract(day FROM window_start AT TIME ZONE 'UTC'), ` + shortenedColumn + `, window_status)
		FROM usage WHERE meter = 'a' ORDER BY window_start`
)

// leasedDays is what daysOfMeterA gives once all recorded results are exported.
var leasedDays = []string{"1 10 final", "2 10 final", "3 10 final", "4 10 final", "5 10 final", "6 10 partial"}

func TestReleasedExportLease(t *testing.T) {
	endings := map[string]func(exportStage){
		"the holder":        continueAsHolder,
		"the former writer": returnAsFormerWriter,
		"a replaced table":  continueWithReplacedTable,
		"a rewind":          continueAfterRewind,
	}
	for _, file := range recordings(t, "leases", func(file string) { recordLease(t, file) }) {
		for name, ending := range endings {
			t.Run(filepath.Base(file)+" "+name, func(t *testing.T) {
				e := newExportStage(t)
				e.load(file)
				e.restore(dumpBeside(file))
				e.wantRows(leaseHolders, []string{leaseHolder})
				e.exec(adoptOIDs)
				// The first day comes back only if the export starts over.
				e.exec(`DELETE FROM usage WHERE window_start = '2024-04-01Z'`)
				ending(e)
				e.wantRows(leaseHolders, []string{leaseHolder})
			})
		}
	}
}

// The holder has to recognise its own name and its tables, and to find the takeover that nobody has acknowledged.
func continueAsHolder(e exportStage) {
	log := e.catchUp(e.path).stderr
	e.wantRows(daysOfMeterA, leasedDays[1:])
	if strings.Contains(log, "another writer") {
		e.t.Errorf("the holder has waited for its own lease\n%s", log)
	}
	if !strings.Contains(log, "was taken over from "+formerWriter) {
		e.t.Errorf("the log does not name the former writer\n%s", log)
	}
}

// The test renews the lease as a worker of the release does, so the former writer has to give up. If it overlooked the
// renewals, it would take over after a minute.
func returnAsFormerWriter(e exportStage) {
	before := e.query(daysOfMeterA)
	w := e.start("run", "-f", e.path, "--until-end", "--group", "former")
	defer w.stop()
	for {
		select {
		case <-time.After(100 * time.Millisecond):
			e.exec(`UPDATE aggrun_offsets SET newest_window = now() WHERE partition = -1`)
		case o := <-w.done:
			if o.code == 0 || !strings.Contains(o.stderr, "another writer, "+leaseHolder) {
				e.t.Errorf("exit code %d, want a failure that names the holder\n%s", o.code, o.stderr)
			}
			e.wantRows(daysOfMeterA, before)
			return
		}
	}
}

// Only the OIDs in the lease say that the offsets are those of another table with the same name.
func continueWithReplacedTable(e exportStage) {
	e.exec(`ALTER TABLE usage RENAME TO replaced;
		CREATE TABLE usage (LIKE replaced INCLUDING ALL);
		INSERT INTO usage TABLE replaced`)
	e.catchUp(e.path)
	e.wantRows(daysOfMeterA, leasedDays)
}

// A backfill writes 20 for 5 April, a late record makes it 30, and the updates topic loses both. The user then runs the rewind
// that 0.7.0 prints. Only its moved_offset keeps the 20 in the sink from replacing the last copy of the 30.
func continueAfterRewind(e exportStage) {
	e.sendDays(5)
	e.catchUp(e.path)
	before := len(e.records("out"))
	e.must("backfill", "-f", e.path, "--from", "2024-04-05", "--to", "2024-04-06", "--overwrite")
	if written := len(e.records("out")) - before; written < 2 {
		e.t.Fatalf("the backfill has written %d results to the sink, want those of the meters a and b", written)
	}
	e.sendDays(5)
	e.catchUp(e.path)
	ends, err := e.admin.ListEndOffsets(e.context(), "out-updates")
	if err != nil {
		e.t.Fatal(err)
	}
	removed, err := e.admin.DeleteRecords(e.context(), ends.Offsets())
	if err != nil || removed.Error() != nil {
		e.t.Fatal(err, removed.Error())
	}

	e.exec(`UPDATE aggrun_offsets SET next_offset = -1, moved_offset = -1 WHERE table_name = 'usage' AND sink = 'out'`)
	e.catchUp(e.path)
	want := slices.Clone(leasedDays)
	want[4] = "5 30 revised"
	e.wantRows(daysOfMeterA, want)
}
