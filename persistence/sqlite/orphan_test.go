package sqlite_test

import (
	"database/sql"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

// killedService returns the path of a copy of a running service's files, whose data is still in
// their logs.
func killedService(t *testing.T, i installation) (path string) {
	live := install(t, i)
	require.NoError(t, withCompanions(t, live, func(own, application *sql.DB) {
		fill(t)(own, application)
		// The application's file gets its label in the background. Holding the write locks keeps
		// that write from changing a log while it is copied.
		for _, db := range []*sql.DB{own, application} {
			tx, err := db.Begin()
			require.NoError(t, err)
			defer tx.Rollback()
			if i.runtime == tablesFile { // both pools use one file
				break
			}
		}
		var suffixes []string
		for _, suffix := range i.files() {
			suffixes = append(suffixes, suffix, suffix+"-wal")
		}
		path = cloned(t, live, suffixes...)
	}))
	return path
}

func TestALogSurvivesWhileItsDatabaseIsAway(t *testing.T) {
	replacements := map[string][]byte{"missing": nil, "empty": {}, "a line break": []byte("\n")}
	for _, i := range installations {
		killed := killedService(t, i)
		for _, suffix := range i.files() {
			for state, replacement := range replacements {
				t.Run(i.name+", shop.db"+suffix+" is "+state, func(t *testing.T) {
					path := filepath.Join(t.TempDir(), "shop.db")
					for _, suffix := range i.files() {
						copyFiles(t, killed, path, suffix, suffix+"-wal")
					}
					away := filepath.Join(t.TempDir(), "away")
					require.NoError(t, os.Rename(path+suffix, away))
					if replacement != nil {
						require.NoError(t, os.WriteFile(path+suffix, replacement, 0o600))
					}
					require.Error(t, withCompanions(t, path, nothing))
					require.Error(t, backUp(t.Context(), path, filepath.Join(t.TempDir(), "backup")))
					if replacement == nil {
						require.NoFileExists(t, path+suffix)
					}

					require.NoError(t, os.Rename(away, path+suffix))
					require.NoError(t, withCompanions(t, path, filled(t)))
				})
			}
		}
	}
}

func TestEveryWayToOpenAJournalNamesItsOrphanedLog(t *testing.T) {
	at := func(path string) persistence.Location { return persistence.Location{URL: path} }
	errorOf := func(_ any, err error) error { return err }
	for name, try := range map[string]func(path string) error{
		"Open":          func(path string) error { return errorOf(sqlite.Open(path, sqlite.Config{})) },
		"a repair":      func(path string) error { return errorOf(sqlite.Open(path, sqlite.Config{Repair: true})) },
		"OpenDB":        func(path string) error { return errorOf(sqlite.Driver{}.OpenDB(at(path))) },
		"OpenRuntimeDB": func(path string) error { return errorOf(sqlite.Driver{}.OpenRuntimeDB(at(path))) },
		"a backup":      func(path string) error { return backUp(t.Context(), path, path+".backup") },
		"a service":     func(path string) error { return troupe.Run(t.Context(), "shop", serviceAt(path), nil) },
	} {
		for _, log := range []string{"-wal", "-journal"} {
			t.Run(name+" beside "+log, func(t *testing.T) {
				path := install(t, newFiles)
				require.NoError(t, os.WriteFile(path+log, []byte("pages"), 0o600))
				err := try(path)
				require.ErrorIs(t, err, persistence.ErrUnavailable)
				require.ErrorContains(t, err, "its log "+path+log+" is still there")
				require.Equal(t, []string{"shop.db" + log}, namesIn(t, filepath.Dir(path)))
			})
		}
	}
}

func TestTheLogOfTheApplicationsFileSurvivesWithoutAJournal(t *testing.T) {
	path := cloned(t, killedService(t, newFiles), tablesFile+"-wal")
	_, err := sqlite.Driver{}.OpenDB(persistence.Location{URL: path})
	require.ErrorContains(t, err, "is still there")
	require.Equal(t, []string{"clone.db" + tablesFile + "-wal"}, namesIn(t, filepath.Dir(path)))
}

func TestABackupLeavesTheOrphanedLogOfANeighbour(t *testing.T) {
	path := started(t, newFiles, true)
	other := beside(path, "other.db")
	copyFiles(t, killedService(t, newFiles), other, "-wal")
	require.NoError(t, os.WriteFile(other, nil, 0o600))
	require.NoError(t, backUp(t.Context(), path, filepath.Join(t.TempDir(), "backup")))
	require.FileExists(t, other+"-wal")
}

func TestAPoolThatConnectsLaterLeavesAnOrphanedLog(t *testing.T) {
	movesOpenFiles(t)
	s, path := settled(t)
	require.NoError(t, os.Rename(path, path+".away"))
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	require.Error(t, s.ConnectReader())
	require.FileExists(t, path+"-wal")
}

func TestAnOrphanedLogIsDetectedThroughSymbolicLinks(t *testing.T) {
	movesOpenFiles(t)
	killed := killedService(t, newFiles)
	t.Run("the target is away", func(t *testing.T) {
		target := cloned(t, killed, "-wal")
		link := beside(target, "link.db")
		require.NoError(t, os.Symlink("middle.db", link))
		require.NoError(t, os.Symlink(target, beside(target, "middle.db")))
		_, err := sqlite.Open(link, sqlite.Config{})
		require.ErrorContains(t, err, "its log "+target+"-wal is still there")
	})
	t.Run("a link has replaced the file", func(t *testing.T) {
		link, target := cloned(t, killed, "-wal", tablesFile, tablesFile+"-wal"), cloned(t, killed, journalFile)
		require.NoError(t, os.Symlink(target, link))
		require.ErrorContains(t, withCompanions(t, link, nothing), "move that file next to the link's target")
		require.NoError(t, os.Rename(link+"-wal", target+"-wal"))
		require.NoError(t, withCompanions(t, link, filled(t)))
	})
}

func TestHarmlessLeftoversDoNotPreventAStart(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"an empty log":                  {"-wal": "", "-shm": "index"},
		"a crash before the first page": {journalFile: "", "-journal": "header"},
		"the log of an unused file":     {runtimeFile + "-wal": "pages"},
	} {
		t.Run(name, func(t *testing.T) {
			path := install(t, newFiles)
			for suffix, content := range files {
				require.NoError(t, os.WriteFile(path+suffix, []byte(content), 0o600))
			}
			require.NoError(t, withCompanions(t, path, fill(t)))
		})
	}
}
