package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/testkit"
)

// addItem runs a program as a cluster of one node, adds an item to a cart, and returns the cart's items.
func addItem(t *testing.T, p program, data string) int {
	t.Helper()
	d := newDeployment(t, data, hostRole)
	d.startAll(p)
	d.change("ada", Change{Items: 1})
	items := d.read("ada").Items
	d.stop(0)
	return items
}

// restoreBackups takes a backup under each of three programs, of which the first keeps no record of fields.
// The edition that has followed them must start on each backup, and guard its fields there.
func restoreBackups(t *testing.T, b builds, data string, backUp func(t *testing.T, p program, data string) (restored string)) {
	var backups []string
	for _, p := range []program{{b.released, plain}, {b.working, plain}, {b.working, voucher}} {
		addItem(t, p, data)
		backups = append(backups, backUp(t, p, data))
	}
	current := program{b.working, coupon}
	require.Equal(t, len(backups)+1, addItem(t, current, data))
	for i, restored := range backups {
		require.Equal(t, i+2, addItem(t, current, restored), "backup %d", i)
		requireRenameRefused(t, b, restored)
	}
}

func backUpSQLite(t *testing.T, p program, data string) string {
	folder := filepath.Join(t.TempDir(), "backup")
	execute(t, p.path, "-data", data, "-backup", folder)
	return filepath.Join(folder, filepath.Base(data))
}

func backUpPostgres(t *testing.T, _ program, data string) string {
	dump, restored := filepath.Join(t.TempDir(), "dump"), pgtest.Database(t)
	execute(t, "pg_dump", "--format", "custom", "--file", dump, data)
	execute(t, "pg_restore", "--exit-on-error", "--dbname", restored, dump)
	return restored
}

func execute(t *testing.T, name string, args ...string) {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	require.NoError(t, err, "%s", output)
}

// startAtOnce starts four hosts of two editions on an empty database. All must start, and no write of the
// record may undo another.
func startAtOnce(t *testing.T, b builds) {
	d := newDeployment(t, pgtest.Database(t), hostRole, hostRole, hostRole, hostRole)
	d.startAll(program{b.working, plain}, program{b.working, voucher})
	store, err := postgres.Open(t.Context(), d.data, postgres.Config{Timeout: patience})
	require.NoError(t, err)
	defer func() { require.NoError(t, store.Close()) }()

	// A host whose start was too slow records its edition when it recovers an entity.
	testkit.Eventually(t, patience, func() error {
		d.change(rand.Text(), Change{Items: 1})
		var record map[string]struct{ Known []string }
		for e, err := range store.Replay(t.Context(), "troupe.fields/"+cartType, 1, persistence.SeqMax) {
			require.NoError(t, err)
			require.NoError(t, json.Unmarshal(e.Payload, &record))
		}
		if known := record["carts.Cart.v1"].Known; len(known) != 2 {
			return fmt.Errorf("the record knows the editions %q", known)
		}
		return nil
	})
	requireRenameRefused(t, b, d.data)
}

// readWithoutWriting runs a report that can't write: a cluster of its own, which hosts the carts only in order
// to read them. It must work as with the release, whether or not the record has its edition.
func readWithoutWriting(t *testing.T, b builds, restrict func(t *testing.T, data string) (restricted string), works func(Status) bool) {
	data := pgtest.Database(t)
	addItem(t, program{b.released, plain}, data)
	report := newDeployment(t, restrict(t, data), hostRole)
	report.owner = "none"
	requireItems := func(want int, p program) {
		t.Helper()
		report.start(0, p, "100ms")
		require.Equal(t, want, report.read("ada").Items)
		await(report, 0, "/status", nil, works)
		report.stop(0)
	}
	requireItems(1, program{b.released, plain})
	requireItems(1, program{b.working, plain}) // there is no record yet

	addItem(t, program{b.working, plain}, data)
	requireItems(2, program{b.working, plain})
	requireItems(2, program{b.working, voucher})
	requireRenameRefused(t, b, report.data)
}

// asSelectingUser returns the URL for a new user, who may only read the journal's tables.
func asSelectingUser(t *testing.T, data string) string {
	user := "report_" + strings.ToLower(rand.Text()) // all databases of a server share their users
	conn, err := pgx.Connect(t.Context(), data)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), strings.ReplaceAll(
		"CREATE USER @ PASSWORD '@'; GRANT USAGE ON SCHEMA troupe TO @; GRANT SELECT ON ALL TABLES IN SCHEMA troupe TO @", "@", user))
	require.NoError(t, err)
	t.Cleanup(func() {
		_, err := conn.Exec(context.Background(), "DROP OWNED BY "+user+"; DROP USER "+user)
		require.NoError(t, errors.Join(err, conn.Close(context.Background())))
	})
	return edited(t, data, func(u *url.URL) { u.User = url.UserPassword(user, user) })
}

// withReadOnlyTransactions returns a URL whose connections can't write, like those to a standby.
func withReadOnlyTransactions(t *testing.T, data string) string {
	return edited(t, data, func(u *url.URL) {
		query := u.Query()
		query.Set("default_transaction_read_only", "on")
		query.Set("target_session_attrs", "read-only")
		u.RawQuery = query.Encode()
	})
}

func edited(t *testing.T, address string, edit func(*url.URL)) string {
	u, err := url.Parse(address)
	require.NoError(t, err)
	edit(u)
	return u.String()
}
