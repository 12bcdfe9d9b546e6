package postgres

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/internal/migration"
)

// Add a line for a new migration. Never change a line: databases have recorded it.
func TestReleasedMigrationsAreNotEdited(t *testing.T) {
	released := []string{
		"768f1525098dbf0775998b7597ef0cf4c4d0b99faa357798e9898167caf4fdf4  0001_journal.sql",
		"efb503f4bb13d054226187835012af6cfdd1c4f3a6848a7b414c3f34b8584c3c  0002_append.sql",
		"748b4dc38524f15f4de058d18a9ac02768c7884f373d823d9c45ae1a4d51d3ac  0003_projections_reminders.sql",
		"06e4408a97fe43d8e0c0329b1710d24834ce28b6d047774bf0f007efd3adb0bc  0004_append_plans.sql",
		"687c51556d635e22ed3d13b0fdae9b3a53d39d845d71dfe1e1938cae6887e44c  0005_append_without_heads.sql",
		"d4b9a69aca1f22cf025b6b9ea8f37d9a2241400a439e3059ff82974de42e44d8  0006_history.expand.sql",
		"e3eea57b8e81a20a4867af26090e99e849ebee3215edb3e4c753cf40ea387878  0007_maintenance.expand.sql",
	}
	all, err := migration.Load(migrations)
	require.NoError(t, err)
	var found []string
	for _, s := range all {
		found = append(found, s.Checksum+"  "+s.Name)
		require.Equal(t, s.Version <= 5, s.Kind == migration.Base, "%s: the name of a new migration ends in .expand.sql or .contract.sql", s.Name)
	}
	require.Equal(t, released, found, "restore a migration that was edited, and add a new one instead; list a new one above")
}
