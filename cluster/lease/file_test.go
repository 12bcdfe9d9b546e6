package lease

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// busyFolder is a folder in which a holder renews the lease "x".
type busyFolder struct {
	t      *testing.T
	holder *Files
	record Record // the holder's most recent write
}

func newBusyFolder(t *testing.T, renewals int) *busyFolder {
	holder, err := NewFiles(t.TempDir())
	require.NoError(t, err)
	b := &busyFolder{t: t, holder: holder}
	b.renew(renewals)
	return b
}

func (b *busyFolder) renew(times int) {
	for range times {
		next := Record{Version: b.record.Version + 1, Owner: "holder", Token: 7}
		require.NoError(b.t, b.holder.Swap(b.t.Context(), "x", b.record, next))
		b.record = next
	}
}

// slowProcess returns the store of a process that pauses in its listings, just before it reaches the
// holder's two versions. The holder renews meanwhile, and the listing misses the files that this
// creates or removes, as POSIX allows. renewals has an element for each pause; later listings are quick.
func (b *busyFolder) slowProcess(renewals ...int) *Files {
	readDir := func(dir string) ([]os.DirEntry, error) {
		entries, err := os.ReadDir(dir)
		unread := b.holdersFiles()
		if len(renewals) > 0 {
			b.renew(renewals[0])
			renewals = renewals[1:]
		}
		return slices.DeleteFunc(entries, func(e os.DirEntry) bool {
			path := filepath.Join(dir, e.Name())
			return slices.Contains(unread, path) && !slices.Contains(b.holdersFiles(), path)
		}), err
	}
	return &Files{dir: b.holder.dir, readDir: &readDir}
}

func (b *busyFolder) holdersFiles() []string {
	return []string{b.holder.path("x", b.record.Version-1), b.holder.path("x", b.record.Version)}
}

func TestFilesFindARecordThatChangesDuringListings(t *testing.T) {
	for _, renewals := range [][]int{{1}, {2}, {3}, {2, 2}, {3, 3, 3, 3, 3}} {
		b := newBusyFolder(t, 5)
		got, err := b.slowProcess(renewals...).Get(t.Context(), "x")
		require.NoError(t, err)
		require.GreaterOrEqual(t, got.Version, uint64(5), "renewals: %v", renewals)
		require.Equal(t, "holder", got.Owner)
	}
}

func TestFilesRefuseALateSwapWhoseListingsMissTheRecord(t *testing.T) {
	for old := range uint64(5) {
		for _, renewals := range [][]int{{0}, {1}, {2}, {3}, {0, 2}, {1, 2}, {2, 2}, {3, 3}} {
			t.Run(fmt.Sprint(old, renewals), func(t *testing.T) {
				b := newBusyFolder(t, 5)
				late := b.slowProcess(renewals...)
				err := late.Swap(t.Context(), "x", Record{Version: old}, Record{Version: old + 1, Owner: "late", Token: 1})
				require.ErrorIs(t, err, ErrChanged)
				require.Equal(t, b.holdersFiles(), b.files())
			})
		}
	}
}

func (b *busyFolder) files() []string {
	entries, err := os.ReadDir(b.holder.dir)
	require.NoError(b.t, err)
	var paths []string
	for _, e := range entries {
		paths = append(paths, filepath.Join(b.holder.dir, e.Name()))
	}
	return paths
}

func TestFilesRemoveTheDraftOfAKilledProcess(t *testing.T) {
	b := newBusyFolder(t, 1)
	abandoned := filepath.Join(b.holder.dir, ".new-123-x.v00000000000000000002")
	ofAnotherLease := filepath.Join(b.holder.dir, ".new-123-y-x.v00000000000000000002")
	for _, path := range []string{abandoned, ofAnotherLease} {
		require.NoError(t, os.WriteFile(path, nil, 0o600))
	}
	b.renew(3)
	require.NoFileExists(t, abandoned)
	require.FileExists(t, ofAnotherLease)
}

func TestFilesLeaveNothingAfterALookUpOfAnUnusedName(t *testing.T) {
	b := newBusyFolder(t, 0)
	got, err := b.holder.Get(t.Context(), "x")
	require.NoError(t, err)
	require.Zero(t, got)
	require.Empty(t, b.files())
}
