package artifactstate_test

import (
	"database/sql"
	"flag"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/examples/artifactstate/loadgen"
)

var updates = flag.Int("updates", 0, "how often a cluster is updated to the next version under load, and back")

const nextVersion = "2.0.0"

// nextSources are the changes that make the next version of the program. It also stores on
// which device an artifact was read, so a message and an event get a new field.
var nextSources = map[string][][2]string{
	"internal/httpapi/api.go": {
		{"artifact.MarkRead{Until: until}", `artifact.MarkRead{Until: until, Device: "telephone"}`},
	},
	"internal/artifact/command.go": {
		{"type MarkRead struct {\n", "type MarkRead struct {\n\tDevice string `msgpack:\"device\"`\n"},
		{"return ArtifactRead{}, s.Read", "return ArtifactRead{Device: c.Device}, s.Read"},
	},
	"internal/artifact/state.go": {
		{"type ArtifactRead struct{}", "type ArtifactRead struct {\n\tDevice string `msgpack:\"device\"`\n}"},
	},
}

// buildNext builds the next version, and returns the path of the program.
func buildNext(t *testing.T) string {
	return drill.Variant{Example: "artifactstate", Version: nextVersion, Edits: nextSources}.Build(t)
}

// update replaces one node after another by a node of another version: first the endpoints,
// then the entity nodes, the oldest last.
func (f *five) update(t *testing.T, w *witness, binary, version string) {
	t.Helper()
	f.binary = binary
	for _, i := range []int{3, 4, 2, 1, 0} {
		f.nodes[i].Signal(syscall.SIGTERM)
		awaitExit(t, f.nodes[i], time.Minute, exitLeft)
		f.start(t, i)
		for endpoint := range f.http {
			f.awaitUp(t, endpoint, f.listen...)
		}
	}
	f.requireVersion(t, version)
}

// requireVersion checks that all members report this version of the program.
func (f *five) requireVersion(t *testing.T, version string) {
	t.Helper()
	for _, m := range f.current(t) {
		require.Equal(t, version, m.Version, m.Address)
	}
}

// On a busy machine an answer may take seconds, with or without an update.
var (
	patientEndpoints = []string{"-ask-timeout", "20s"}
	patientLoad      = loadgen.Config{Timeout: 30 * time.Second, LateWithin: 25 * time.Second}
)

// requireNoFailure lists the requests that have failed.
func (w *witness) requireNoFailure(t *testing.T, r *loadgen.Result) {
	t.Helper()
	for _, o := range w.since(time.Time{}) {
		if o.Err != "" {
			t.Errorf("%s of %s by %s, sent %s, failed %v later: %s", o.Route, pairOf(o), o.Target, o.Sent.Format("15:04:05.000"), o.Done.Sub(o.Sent), o.Err)
		}
	}
	require.Zero(t, r.Failed(), "%v", r.Errors)
}

// TestRollingUpdate updates a cluster to the next version, node by node. Meanwhile nodes of
// both versions send each other messages, and read each other's events.
func TestRollingUpdate(t *testing.T) {
	if *updates == 0 {
		t.Skip("it builds a second version of the service; run it with -updates 1")
	}
	takesTime(t)
	next := buildNext(t)
	f := startFive(t, newPlaces(t), patientEndpoints...)
	w := drive(t, f.places, patientLoad)
	w.awaitSpread(t, time.Time{}, f.listen[:3]...)
	for range *updates {
		began := time.Now()
		f.update(t, w, next, nextVersion)
		there := time.Since(began)
		f.update(t, w, "", firstVersion)
		t.Logf("all five updated after %.1f s, and back after %.1f s", there.Seconds(), (time.Since(began) - there).Seconds())
	}
	r := w.verdict(t)
	report(t, "update", r)
	w.requireNoFailure(t, r)

	db, err := sql.Open("sqlite", f.data)
	require.NoError(t, err)
	defer db.Close()
	stored := map[bool]int{}
	rows, err := db.Query("SELECT instr(payload, CAST('telephone' AS BLOB)) > 0, count(*) FROM event WHERE name = 'artifactstate.ArtifactRead.v1' GROUP BY 1")
	require.NoError(t, err)
	defer rows.Close()
	for rows.Next() {
		var next bool
		var count int
		require.NoError(t, rows.Scan(&next, &count))
		stored[next] = count
	}
	require.NoError(t, rows.Err())
	require.Positive(t, stored[true], "events of the next version")
	require.Positive(t, stored[false], "events of the first version")
	t.Logf("the journal has %d events of the next version", stored[true])
}
