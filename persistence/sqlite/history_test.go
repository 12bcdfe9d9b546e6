package sqlite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func appendAt(t *testing.T, s *sqlite.Store, id string, first, last uint64) persistence.Offset {
	t.Helper()
	require.NoError(t, s.Append(t.Context(), id, actor.Epoch{}, persistencetest.Events(id, actor.Epoch{}, first, last)))
	at, err := s.OffsetOf(t.Context(), id, last)
	require.NoError(t, err)
	return at
}

func countAfter(t *testing.T, s *sqlite.Store, after persistence.Offset) (n int, err error) {
	for _, err := range s.Events(t.Context(), persistence.Filter{}, after) {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func TestAnOffsetThatARestoreHasLostStaysRefused(t *testing.T) {
	for name, prepare := range map[string]string{
		"the clock is right":  "SELECT 1",
		"the clock is behind": "INSERT INTO sqlite_sequence VALUES ('event', 1 << 52)",
	} {
		t.Run(name, func(t *testing.T) {
			path, backup := file(t), file(t)
			s := open(t, path, sqlite.Config{})
			execute(t, path, prepare)
			kept := appendAt(t, s, "a", 1, 10)
			execute(t, path, "VACUUM INTO ?", backup)
			lost := []persistence.Offset{appendAt(t, s, "a", 11, 20), appendAt(t, open(t, path, sqlite.Config{}), "a", 21, 30)}

			for round := range uint64(3) {
				restored := open(t, backup, sqlite.Config{})
				for _, offset := range lost {
					_, err := countAfter(t, restored, offset)
					require.ErrorIs(t, err, persistence.ErrOffsetAhead)
				}
				_, err := countAfter(t, restored, lost[0])
				require.ErrorContains(t, err, "nothing between "+kept.String())
				appendAt(t, restored, "b", 100*round+1, 100*round+100)
				n, err := countAfter(t, restored, kept)
				require.NoError(t, err)
				require.EqualValues(t, 100*round+100, n)
			}
		})
	}
}

func TestAnotherJournalsOffsetIsRefused(t *testing.T) {
	foreign := appendAt(t, open(t, file(t), sqlite.Config{}), "a", 1, 1)
	s := open(t, file(t), sqlite.Config{})
	appendAt(t, s, "a", 1, 3)
	_, err := countAfter(t, s, foreign)
	require.ErrorIs(t, err, persistence.ErrOffsetAhead)
}

func TestACorruptEventEndsAReadAfterTheEventsBeforeIt(t *testing.T) {
	path := file(t)
	s := open(t, path, sqlite.Config{})
	appendAt(t, s, "a", 1, 5)
	execute(t, path, "UPDATE event SET crc = crc + 1 WHERE seq = 4")
	n, err := countAfter(t, s, persistence.Offset{})
	require.ErrorIs(t, err, persistence.ErrCorrupt)
	require.Equal(t, 3, n)
}
