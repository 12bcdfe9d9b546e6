package cassandra_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/bookkeeping/records"
	"github.com/troupe-go/troupe/persistence/cassandra"
)

// database returns the journal as the database of a node.
func (j journal) database() records.Database {
	return records.Database{Driver: cassandra.Driver{Config: cassandra.Config{Timeout: patient}}, URL: j.url(), Owner: fixtureOwner}
}

func TestNodesReadTheirRecords(t *testing.T) {
	t.Parallel()
	db := newJournal(t).database()
	records.Write(t, db)
	records.Check(t, db)
}

func TestWriteRecordsFixture(t *testing.T) {
	if *fixtureCommit == "" {
		t.Skip("needs -cassandra.fixture")
	}
	j := newJournal(t)
	records.Write(t, j.database())
	require.False(t, t.Failed(), "the records are incomplete")
	j.saveDump(filepath.Join("testdata", "records"))
}

func TestRecordsFixturesStayReadable(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("testdata/records/*.cql.gz")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			j := newJournal(t)
			j.restore(path)
			records.Check(t, j.database())
		})
	}
}
