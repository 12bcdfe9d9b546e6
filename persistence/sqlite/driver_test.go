package sqlite_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func TestDriverRunsAService(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	drivertest.Service(t, sqlite.Driver{}, filepath.Join(dir, "a #1.db"), "sqlite://"+filepath.Join(dir, "b.db"))
}

func TestDriverAcceptsOnlyFiles(t *testing.T) {
	for url, want := range map[string]bool{
		"shop.db": true, "/var/shop.db": true, "C:/data/shop.db": true, "sqlite:shop.db": true, "sqlite:///var/shop.db": true,
		"": false, "postgres://db/shop": false, "postgres:/db/shop": false, "mysql://db": false, "host=db dbname=shop": false,
		"Server=db;Database=shop": false, "Data Source=shop.db": false, "service=shop": false, "app:secret@tcp(db:3306)/shop": false,
		"app:secret@db/shop": false, "db:5432/shop": false, "postgres:shop": false, "$DATABASE_URL": false, "${DATA}/shop.db": false,
		"postgres//app:secret@db/shop": false, "//app:secret@db/shop": false, "postgres//db/shop": false, "cassandra//db/shop": false, "cassandra:db/shop": false, "data//shop.db": true,
		`""`: false, "' '": false, "sqlite:": false,
		"{{ .Values.data }}": false, "null": false, "data/env=prod/shop.db": true, "shop-10.0.0.1:2551.db": true, "sqlite:env=prod.db": true,
	} {
		require.Equal(t, want, sqlite.Driver{}.Accepts(url), url)
	}
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("service=shop", nil, 0o600))
	require.True(t, sqlite.Driver{}.Accepts("service=shop"), "stored data keeps opening")
	require.NoError(t, os.Mkdir("region=eu", 0o700))
	for url, want := range map[string]bool{
		"region=eu/shop": true, "region=eu/$tenant.db": true, "./a$b": true, "tenant=a.db": true, "shop:1@eu.sqlite": true,
		"region=us/shop": false, "region=eu/shop password=secret": false, "Filename=shop.db": false, "$NAME.db": false, "jdbc:sqlite:shop.db": false,
	} {
		require.Equal(t, want, sqlite.Driver{}.Accepts(url), url)
	}
}

func TestAnOpenQueryDoesNotBlockACommitInTheTables(t *testing.T) {
	db, err := sqlite.Driver{}.OpenDB(persistence.Location{URL: filepath.Join(t.TempDir(), "shop.db")})
	require.NoError(t, err)
	defer db.Close()
	_, err = db.Exec("CREATE TABLE t (n INTEGER); INSERT INTO t VALUES (1), (2)")
	require.NoError(t, err)
	rows, err := db.Query("SELECT n FROM t")
	require.NoError(t, err)
	defer rows.Close()
	require.True(t, rows.Next())
	_, err = db.Exec("INSERT INTO t VALUES (3)")
	require.NoError(t, err)
}
