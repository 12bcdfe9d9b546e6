package cassandra_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// putAndDelete appends one event for each tag, and deletes all but the last of them.
func putAndDelete(t *testing.T, s *cassandra.Store, id string, tags ...string) {
	for i, tag := range tags {
		e := oneEvent(id, 1, uint64(i+1))
		e[0].Tags = []string{tag}
		require.NoError(t, s.Append(t.Context(), id, epochOf(1), e))
	}
	require.NoError(t, s.DeleteTo(t.Context(), id, epochOf(1), uint64(len(tags)-1)))
}

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

func TestAutomaticTrimmingKeepsWhatALaggingReaderNeeds(t *testing.T) {
	j := newJournal(t)
	writer := j.open(cassandra.Config{})
	put(t, writer, "first", 1, 1)
	putAndDelete(t, writer, "x", "usual", "rare", "usual", "usual", "usual")
	require.NoError(t, writer.Close())

	s := j.open(cassandra.Config{TrimEvery: time.Second})
	require.Eventually(t, func() bool { return s.StoreStats().Trims >= 2 }, patient, 10*time.Millisecond)
	require.EqualValues(t, 2, s.StoreStats().Trimmed, "the tickets of events 1 and 3")
	require.Equal(t, []string{"first:1", "x:5"}, (&follower{store: s}).await(t, 2))
	after, err := s.OffsetOf(t.Context(), "first", 1)
	require.NoError(t, err)
	for _, tag := range []string{"usual", "rare"} {
		read := &scan.Scan{Request: scan.Request{After: scan.Offset(after), Events: 100, Bytes: 1 << 20}}
		for _, err := range s.Events(scan.With(t.Context(), read), persistence.Filter{Tag: tag}, after) {
			require.NoError(t, err)
		}
		require.Len(t, read.Deleted, 1, "a reader of the tag %s learns that it has missed events", tag)
	}
}

func TestOneOfManyStoresTrimsInEachPeriod(t *testing.T) {
	j := newJournal(t)
	stores := []*cassandra.Store{j.open(cassandra.Config{}), j.open(cassandra.Config{}), j.open(cassandra.Config{})}
	passesUntil := func(now time.Time) (passes uint64) {
		var all sync.WaitGroup
		for _, s := range stores {
			all.Go(func() { assert.NoError(t, s.StepDailyTrimming(t.Context(), now)) })
		}
		all.Wait()
		for _, s := range stores {
			passes += s.StoreStats().Trims
		}
		return passes
	}
	require.EqualValues(t, 1, passesUntil(noon))
	require.EqualValues(t, 1, passesUntil(noon.Add(11*time.Hour)))
	require.EqualValues(t, 2, passesUntil(noon.Add(12*time.Hour)))
}

func TestAStalledPassIsContinuedWhereItStopped(t *testing.T) {
	j := newJournal(t)
	s := j.open(cassandra.Config{})
	putAndDelete(t, s, "passed", "a", "a", "a", "a")
	reached, err := s.OffsetOf(t.Context(), "passed", 4)
	require.NoError(t, err)
	putAndDelete(t, s, "ahead", "a", "a", "a")
	// Don't adapt this statement to the code: keyspaces hold the progress in this form since commit c127706c.
	require.NoError(t, j.query("INSERT INTO @leases (name, version, writer, nanoseconds, fencing_token) VALUES ('.trim', 7, 1, ?, ?) IF NOT EXISTS",
		noon.UnixNano(), int64(reached.Commit)).Exec())

	require.NoError(t, s.StepDailyTrimming(t.Context(), noon))
	require.Zero(t, s.StoreStats().Trims, "the other process may be alive")
	require.NoError(t, s.StepDailyTrimming(t.Context(), noon.Add(time.Hour)))
	require.EqualValues(t, 1, s.StoreStats().Trimmed)
}

func TestFailedTrimmingIsDiagnosedUntilItWorks(t *testing.T) {
	j := newJournal(t)
	s := j.open(cassandra.Config{})
	put(t, s, "x", 1, 1)
	var bucket, at int64
	require.NoError(t, j.query("SELECT bucket, time FROM @pages").Scan(&bucket, &at))
	require.NoError(t, j.query("UPDATE @pages SET tickets = 0x00 WHERE bucket = ? AND time = ? AND log = 99", bucket, at).Exec())
	require.ErrorIs(t, s.StepDailyTrimming(t.Context(), noon), persistence.ErrCorrupt)
	codes, _ := diagnosed(t, s)
	require.Contains(t, codes, "trim")

	require.NoError(t, j.query("DELETE FROM @pages WHERE bucket = ? AND time = ? AND log = 99", bucket, at).Exec())
	require.NoError(t, s.StepDailyTrimming(t.Context(), noon.Add(time.Hour)))
	codes, _ = diagnosed(t, s)
	require.NotContains(t, codes, "trim")
}
