package sqlite

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheStampIsReadFromAnIndex(t *testing.T) {
	s, err := Open(filepath.Join(t.TempDir(), "journal.db"), Config{})
	require.NoError(t, err)
	defer s.Close()
	rows, err := s.readers.db.Query("EXPLAIN QUERY PLAN " + stampSQL)
	require.NoError(t, err)
	defer rows.Close()
	var plan string
	for rows.Next() {
		var step string
		require.NoError(t, rows.Scan(new(int), new(int), new(int), &step))
		plan += step + "\n"
	}
	require.NoError(t, rows.Err())
	require.Contains(t, plan, "INDEX head_stamp")
	require.NotContains(t, plan, "TEMP B-TREE")
}
