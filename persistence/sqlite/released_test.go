package sqlite

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/internal/migration"
)

// Add a line for a new migration. Never change a line: databases have recorded it.
func TestReleasedMigrationsAreNotEdited(t *testing.T) {
	released := []string{
		"af9c8f4290f339d6a274f4a1dc806640ccad0dc02487486a0d08819d0388ae96  0001_journal.sql",
		"e0d965de340809caca02b091a6279214cf51e6a96769de44f15d7089feff4100  0002_owner.sql",
		"fb224ef147037ea516250b58a244fbd45df376fb1e8cd3fae9638aec15888b4d  0003_history.expand.sql",
		"4af6b8d85435fb1f415a3cc1953d8eac7862a28b3035f35599581a60ad888c8f  0004_layout.expand.sql",
		"0227be0e49fd3d96562b2c9677274c7c69658be866f01efebb1a0adac74ee38a  0005_secondary.expand.sql",
		"fbb65b584c005e369e6213ce4a9e01d828f028b93df7f7831ec5e6885d749462  0006_lease.expand.sql",
	}
	all, err := migration.Load(migrations)
	require.NoError(t, err)
	var found []string
	for _, s := range all {
		found = append(found, s.Checksum+"  "+s.Name)
		require.Equal(t, s.Version <= 2, s.Kind == migration.Base, "%s: the name of a new migration ends in .expand.sql or .contract.sql", s.Name)
	}
	require.Equal(t, released, found, "restore a migration that was edited, and add a new one instead; list a new one above")
}
