package persistence_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// An album stores photos. Its state has one letter for each, unless it keeps the photos.
type (
	album struct {
		persistence.Effects[string, string]
		keepsPhotos bool
	}
	// selectiveAlbum decides itself when to take snapshots.
	selectiveAlbum struct{ album }
	// addPhoto stores a photo of the given size. With the size 0, it deletes the album.
	addPhoto struct {
		actor.Returns[bool]
		Bytes int
	}
)

// The history of an album is long with longAlbum photos of photoBytes each.
const photoBytes, longAlbum = 1_000_000, 135

func (a album) Decide(_ string, c addPhoto) persistence.Effect[string, string] {
	if c.Bytes == 0 {
		return persistence.Reply(a.Delete(), c, true)
	}
	return persistence.Reply(a.Persist(strings.Repeat("x", c.Bytes)), c, true)
}

func (a album) Evolve(state, photo string) string {
	if a.keepsPhotos {
		return state + photo
	}
	return state + "x"
}

func (selectiveAlbum) SnapshotAfter(string, string) bool { return false }

// albumHost is a node that runs the album "album/1".
type albumHost struct {
	sys  *actor.System
	logs *testkit.Logs
	ref  actor.Ref[addPhoto]
}

func startAlbum(t *testing.T, b persistence.Behaviour[string, addPhoto, string], cfg persistence.Config[string]) *albumHost {
	h := &albumHost{logs: testkit.NewLogs(t)}
	h.sys, cfg.ID = testkit.New(t, actor.Config{Logger: h.logs.Logger()}), "album/1"
	h.ref = testkit.Must(actor.SpawnTyped(h.sys, "", func() actor.Receiver[addPhoto] { return persistence.New(b, cfg) }))
	synctest.Wait()
	return h
}

func (h *albumHost) add(photos, bytes int) {
	for range photos {
		h.ref.Tell(addPhoto{Bytes: bytes})
	}
	synctest.Wait()
}

// reports returns the number of warnings about a long history, and that of the entities that the doctor
// would report.
func (h *albumHost) reports() [2]int {
	warning := testkit.LogPattern{Level: zerolog.WarnLevel, Message: "SnapshotEvery", Fields: map[string]string{"mistake": "long-history"}}
	return [2]int{h.logs.Count(warning), len(component.FaultsOf(h.sys).Faults(component.LongHistory))}
}

func TestALongHistoryIsReportedWhereItsEntityRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := persistence.Config[string]{Journal: persistence.NewMemory()}
		first := startAlbum(t, album{}, cfg)
		first.add(longAlbum-1, photoBytes)
		require.Equal(t, [2]int{0, 0}, first.reports())
		first.add(2, photoBytes)
		require.Equal(t, [2]int{1, 1}, first.reports())
		first.sys.StopActor(first.ref)
		synctest.Wait()
		require.Equal(t, [2]int{1, 0}, first.reports())

		next := startAlbum(t, album{}, cfg)
		require.Equal(t, [2]int{1, 1}, next.reports(), "the recovery is enough")
		next.add(1, 0)
		next.add(1, photoBytes)
		require.Equal(t, [2]int{1, 0}, next.reports(), "the deletion has ended the history")
	})
}

func TestALongHistoryIsReportedOnlyIfSnapshotsAreMissing(t *testing.T) {
	short.Skip(t, "it stores 500 MB")
	for name, c := range map[string]struct {
		behaviour persistence.Behaviour[string, addPhoto, string]
		cfg       persistence.Config[string]
		reports   int
	}{
		"shared appends": {album{}, persistence.Config[string]{CommandsPerAppend: 10}, 1},
		"SnapshotEvery":  {album{}, persistence.Config[string]{SnapshotEvery: 1000}, 0},
		"SnapshotAfter":  {selectiveAlbum{}, persistence.Config[string]{}, 0},
		"SkipRecovery":   {album{}, persistence.Config[string]{SkipRecovery: true}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := persistence.NewMemory()
				c.cfg.Journal, c.cfg.Snapshots = store, store
				h := startAlbum(t, c.behaviour, c.cfg)
				h.add(4*longAlbum, photoBytes/4)
				require.Equal(t, [2]int{c.reports, c.reports}, h.reports())
			})
		})
	}
}

func TestTheErrorOfASnapshotThatIsTooLargeNamesTheOption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		h := startAlbum(t, album{keepsPhotos: true}, persistence.Config[string]{Journal: store, Snapshots: store, SnapshotEvery: 2})
		h.add(2, photoBytes)
		require.Equal(t, 1, h.logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Fields: map[string]string{"error": "codec.MaxSize(persistence.SnapshotMax)"}}))
	})
}
