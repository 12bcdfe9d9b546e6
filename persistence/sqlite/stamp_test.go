package sqlite

import (
	"bytes"
	"database/sql"
	"encoding/binary"
	"os"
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

func TestAFileWithoutTheIndexOpensDespiteDamagedHeads(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal.db")
	s, err := Open(path, Config{})
	require.NoError(t, err)
	require.NoError(t, s.Close())

	db, err := sql.Open("sqlite", dsn(path))
	require.NoError(t, err)
	_, err = db.Exec(`DROP INDEX head_stamp;
		WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
		INSERT INTO head (id, highest, deleted_to, fence) SELECT 'id/' || i, 1, 1, zeroblob(24) FROM n`)
	require.NoError(t, err)
	var root, size int
	require.NoError(t, db.QueryRow("SELECT rootpage, page_size FROM sqlite_schema, pragma_page_size WHERE name = 'head'").Scan(&root, &size))
	require.NoError(t, db.Close())
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	last := int(binary.BigEndian.Uint32(data[(root-1)*size+8:])) // the rightmost child of the table's root page
	copy(data[(last-1)*size:], bytes.Repeat([]byte{0xff}, size))
	require.NoError(t, os.WriteFile(path, data, 0o600))

	s, err = Open(path, Config{})
	require.NoError(t, err)
	defer s.Close()
	highest, err := s.HighestSeq(t.Context(), "id/1")
	require.NoError(t, err)
	require.EqualValues(t, 1, highest)
	_, err = s.HighestSeq(t.Context(), "id/2000")
	require.Error(t, err, "the damaged head")
}
