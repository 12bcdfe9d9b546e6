package cassandra_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/projection"
)

var fixtureCommit = flag.String("cassandra.fixture", "", "write a fixture of the stored format, named after this `commit`; see testdata/README.md")

// These variables define the contents of every fixture.
var (
	fixtureEpoch    = actor.Epoch{Cluster: 1 << 63, Node: 2, Count: 3}
	fixtureTime     = time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)
	fixtureIDs      = []string{"cart/ada", "cart/bö", "cart/gone", "order/1"}
	fixtureLease    = lease.Record{Version: 1, Owner: "node-1", Token: 7, TTL: 1500 * time.Millisecond}
	fixtureSnapshot = map[string][]byte{"cart/ada": []byte("small"), "cart/bö": bytes.Repeat([]byte("chunked"), 80_000)}
)

const fixtureOwner = "shop"

func fixtureEvent(id string, seq uint64) persistence.Event {
	e := persistence.Event{PersistenceID: id, Seq: seq, Epoch: fixtureEpoch, Name: "shop.Added.v1"}
	if seq != 2 { // event 2 has only the required fields
		e.Time, e.Tags, e.Payload = fixtureTime, []string{"sold", id}, fmt.Appendf(nil, "%s:%d", id, seq)
	}
	if id == "order/1" && seq == 3 {
		e.Payload = bytes.Repeat([]byte("large"), 2000)
	}
	return e
}

func fixtureSnapshotOf(id string) persistence.Snapshot {
	return persistence.Snapshot{PersistenceID: id, Seq: 3, Epoch: fixtureEpoch, Name: "shop.Cart.v1", Time: fixtureTime, Payload: fixtureSnapshot[id]}
}

func readAll(t *testing.T, s *cassandra.Store, after persistence.Offset) (all []persistence.Envelope) {
	for e, err := range s.Events(t.Context(), persistence.Filter{}, after) {
		require.NoError(t, err)
		all = append(all, e)
	}
	return all
}

func TestWriteFixture(t *testing.T) {
	if *fixtureCommit == "" {
		t.Skip("needs -cassandra.fixture")
	}
	j, ctx := newJournal(t), t.Context()
	for _, numbers := range [][]uint64{{1, 2}, {3}} { // write them to two separate logs
		s := j.open(cassandra.Config{Owner: fixtureOwner})
		s.SetNodeCapacity(1)
		for _, id := range fixtureIDs {
			var events []persistence.Event
			for _, seq := range numbers {
				events = append(events, fixtureEvent(id, seq))
			}
			require.NoError(t, s.Append(ctx, id, fixtureEpoch, events))
		}
		require.NoError(t, s.Close())
	}
	s := j.open(cassandra.Config{Owner: fixtureOwner})
	require.NoError(t, errors.Join(
		s.SaveSnapshot(ctx, fixtureSnapshotOf("cart/ada")), s.SaveSnapshot(ctx, fixtureSnapshotOf("cart/bö")),
		s.DeleteTo(ctx, "cart/bö", fixtureEpoch, 1), s.DeleteTo(ctx, "cart/gone", fixtureEpoch, 3),
		s.Leases().Swap(ctx, "leader", lease.Record{}, fixtureLease)))
	all := readAll(t, s, persistence.Offset{})
	require.NoError(t, s.Offsets().Save(ctx, "totals", fixtureEpoch, projection.Progress{}, projection.Progress{Offset: all[5].Offset, Paused: true}))

	// The last process has crashed: its log is open, and a reader must seal the log.
	require.NoError(t, s.Append(ctx, "order/1", fixtureEpoch, []persistence.Event{fixtureEvent("order/1", 4)}))
	j.saveDump("testdata")
}

// saveDump writes a new fixture into the folder dir.
func (j journal) saveDump(dir string) {
	script := j.dump()
	file, err := os.OpenFile(filepath.Join(dir, *fixtureCommit+".cql.gz"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	require.NoError(j.t, err)
	compressed := gzip.NewWriter(file)
	_, err = io.WriteString(compressed, script)
	require.NoError(j.t, errors.Join(err, compressed.Close(), file.Close()))
}

// dump returns a script that creates and fills the tables, with @ in place of the keyspace and the tables' prefix.
func (j journal) dump() string {
	script, err := cassandra.Schema(j.keyspace)
	require.NoError(j.t, err)
	script = strings.ReplaceAll(script[strings.Index(script, "CREATE TABLE"):], `"`+j.keyspace+`".troupe_`, "@")
	script = regexp.MustCompile(`ID = \S+\s+AND `).ReplaceAllString(script, "")
	for _, table := range regexp.MustCompile(`@(\w+)`).FindAllStringSubmatch(script, -1) {
		script += strings.Join(j.dumpSettled(table[1]), "")
	}
	return script
}

// dumpSettled repeats [journal.dumpTable] until the table hasn't changed meanwhile. That method reads one
// column at a time, so a heartbeat of the open log could otherwise tear a row into cells of two
// writes. No real database holds such a row, and readers can't remove it.
func (j journal) dumpSettled(table string) []string {
	last := j.dumpTable(table)
	for tries := 0; ; tries++ {
		again := j.dumpTable(table)
		if slices.Equal(last, again) {
			return again
		}
		require.Less(j.t, tries, 100, "the table %s keeps changing", table)
		last = again
	}
}

// dumpTable returns a statement for each cell, or for each row of a table that has only keys.
func (j journal) dumpTable(table string) (statements []string) {
	columns := map[string][]string{} // by kind
	rows := j.query("SELECT column_name, kind FROM system_schema.columns WHERE keyspace_name = ? AND table_name = ?", j.keyspace, "troupe_"+table).Iter()
	for name, kind := "", ""; rows.Scan(&name, &kind); {
		columns[kind] = append(columns[kind], name)
	}
	require.NoError(j.t, rows.Close())
	keys := slices.Concat(columns["partition_key"], columns["clustering"])
	// In these tables the store chooses the timestamps. All other cells get a timestamp that is older than any clock.
	timed := slices.Contains([]string{"register", "seals", "pages", "chunks", "uploads"}, table)
	for _, name := range columns["static"] {
		statements = append(statements, j.dumpColumn(table, slices.Concat(columns["partition_key"], []string{name}), timed)...)
	}
	for _, name := range columns["regular"] {
		statements = append(statements, j.dumpColumn(table, slices.Concat(keys, []string{name}), timed)...)
	}
	if len(columns["regular"]) == 0 {
		statements = j.dumpColumn(table, keys, false)
	}
	return slices.Compact(statements)
}

// dumpColumn returns the statements that store the values of the last column in columns.
func (j journal) dumpColumn(table string, columns []string, timed bool) (statements []string) {
	timestamp, selected := int64(1), "toJson("+strings.Join(columns, "), toJson(")+")"
	values, dest := make([]string, len(columns)), []any{}
	for i := range values {
		dest = append(dest, &values[i])
	}
	if timed {
		selected, dest = selected+", writetime("+columns[len(columns)-1]+")", append(dest, &timestamp)
	}
	rows := j.query("SELECT " + selected + " FROM @" + table).Iter()
	for rows.Scan(dest...) {
		if !slices.Contains(values, "null") && !slices.Contains(values, "") {
			statements = append(statements, fmt.Sprintf("INSERT INTO @%s (%s) VALUES (fromJson('%s')) USING TIMESTAMP %d;\n",
				table, strings.Join(columns, ", "), strings.Join(values, "'), fromJson('"), timestamp))
		}
	}
	require.NoError(j.t, rows.Close())
	return statements
}

func (j journal) restore(path string) {
	stored, err := os.ReadFile(path)
	require.NoError(j.t, err)
	compressed, err := gzip.NewReader(bytes.NewReader(stored))
	require.NoError(j.t, err)
	script, err := io.ReadAll(compressed)
	require.NoError(j.t, err)
	runScript(j.t, admin(j.t), "CREATE KEYSPACE IF NOT EXISTS "+j.keyspace+" WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 1};\n"+
		strings.ReplaceAll(string(script), "@", j.keyspace+".troupe_"))
}

func TestFixturesStayReadable(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("testdata/*.cql.gz")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			j := newJournal(t)
			j.restore(path)
			_, err := j.tryOpen(cassandra.Config{Owner: "another"})
			require.True(t, persistence.IsOwned(err), "%v", err)
			s := j.open(cassandra.Config{Owner: fixtureOwner})
			checkFixtureIDs(t, s)
			checkFixtureOrder(t, s)
			require.NoError(t, s.DeleteSnapshots(t.Context(), "cart/bö", 0, 3))
			require.Zero(t, j.count("chunks"))
		})
	}
}

func checkFixtureIDs(t *testing.T, s *cassandra.Store) {
	ctx := t.Context()
	ids, err := s.IDs(ctx, "", "", 10)
	require.NoError(t, err)
	require.Equal(t, fixtureIDs, ids)
	for id, want := range map[string][2]uint64{"cart/ada": {0, 3}, "cart/bö": {1, 3}, "cart/gone": {3, 3}, "order/1": {0, 4}} {
		head, err := s.ReadHead(ctx, id)
		require.NoError(t, err)
		require.Equal(t, persistence.Head{DeletedTo: want[0], Highest: want[1], Fence: fixtureEpoch}, head, id)
		events, err := replay(s, id)
		require.NoError(t, err)
		require.Len(t, events, int(want[1]-want[0]), id)
		for i, e := range events {
			require.Equal(t, fixtureEvent(id, want[0]+1+uint64(i)), e)
		}
	}
	for id := range fixtureSnapshot {
		snapshot, err := s.LoadSnapshot(ctx, id, persistence.SeqMax)
		require.NoError(t, err)
		require.Equal(t, fixtureSnapshotOf(id), snapshot)
	}
	stamp, err := s.Stamp(ctx)
	require.NoError(t, err)
	require.Equal(t, fixtureEpoch.Cluster, stamp)
	held, err := s.Leases().Get(ctx, "leader")
	require.NoError(t, err)
	require.Equal(t, fixtureLease, held)
}

// checkFixtureOrder checks the order of old and new events, and that a stored offset still has its place in that order.
func checkFixtureOrder(t *testing.T, s *cassandra.Store) {
	ctx := t.Context()
	_, err := s.Offsets().Claim(ctx, "totals", actor.Epoch{Count: 1})
	require.ErrorIs(t, err, persistence.ErrFenced)
	progress, err := s.Offsets().Claim(ctx, "totals", fixtureEpoch)
	require.NoError(t, err)
	require.True(t, progress.Paused)
	for _, e := range []persistence.Event{fixtureEvent("cart/gone", 4), fixtureEvent("cart/new", 1)} {
		require.NoError(t, s.Append(ctx, e.PersistenceID, fixtureEpoch, []persistence.Event{e}))
	}
	want := []string{"cart/ada:1", "cart/ada:2", "cart/bö:2", "order/1:1", "order/1:2", "cart/ada:3", "cart/bö:3", "order/1:3", "order/1:4", "cart/gone:4", "cart/new:1"}
	all := readAll(t, s, persistence.Offset{})
	for deadline := time.Now().Add(patient); len(all) < len(want) && time.Now().Before(deadline); { // until the open log is sealed
		time.Sleep(100 * time.Millisecond)
		all = readAll(t, s, persistence.Offset{})
	}
	var got []string
	for _, e := range all {
		got = append(got, fmt.Sprint(e.PersistenceID, ":", e.Seq))
		require.Equal(t, fixtureEvent(e.PersistenceID, e.Seq), e.Event)
	}
	require.Equal(t, want, got)
	require.Equal(t, all[5].Offset, progress.Offset)
	require.Equal(t, all[6:], readAll(t, s, progress.Offset))
}
