// Command directory finds users by their team, and keeps their e-mail addresses unique.
package main

import (
	"context"
	"database/sql"
	"net/http"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

const schema = `
	CREATE TABLE IF NOT EXISTS users (id TEXT PRIMARY KEY, team TEXT NOT NULL);
	CREATE INDEX IF NOT EXISTS users_by_team ON users (team, id)`

// storeUser copies a user's state into the table.
func storeUser(ctx context.Context, tx *sql.Tx, u troupe.State[User], _ projection.Event) error {
	_, err := tx.ExecContext(ctx, `INSERT INTO users (id, team) VALUES ($1, $2)
		ON CONFLICT (id) DO UPDATE SET team = excluded.team`, u.ID, u.Value.Team)
	return err
}

// TeamQuery selects one page of a team's members.
type TeamQuery struct {
	Team  string `path:"team" pattern:"^[a-z]{1,40}$"`
	After string `query:"after" doc:"the last id of the previous page"`
}

// table answers queries from the table that storeUser maintains.
type table struct{ db *sql.DB }

func (t table) members(ctx context.Context, q TeamQuery) ([]string, error) {
	rows, err := t.db.QueryContext(ctx, `SELECT id FROM users WHERE team = $1 AND id > $2 ORDER BY id LIMIT 100`, q.Team, q.After)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	ids := []string{}
	for rows.Next() {
		var id string
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, rows.Err()
}

// EmailQuery asks who holds an address.
type EmailQuery struct {
	Email string `query:"email" required:"true"`
}

// register answers queries from the address entities.
type register struct {
	addresses troupe.Reader[Address, Address]
}

func (r register) holder(ctx context.Context, q EmailQuery) (string, error) {
	email, err := normalize(q.Email)
	if err != nil {
		return "", err
	}
	address, err := r.addresses.Get(ctx, addressID(email))
	if err == nil && address.Value.Holder == "" {
		err = httpapi.ErrNotFound
	}
	return address.Value.Holder, err
}

func setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(
		troupe.Named[User]("directory.User.v1"), troupe.Named[Update]("directory.Update.v1"),
		troupe.Named[Granted]("directory.Granted.v1"), troupe.Named[Denied]("directory.Denied.v1"),
		troupe.Named[Address]("directory.Address.v1"),
		troupe.Named[Claim]("directory.Claim.v1"), troupe.Named[Release]("directory.Release.v1"),
		troupe.NamedError("directory.Email.v1", errEmail), troupe.NamedError("directory.Pending.v1", errPending),
	))
	toAddresses := troupe.Must(troupe.Outbox[AddressCommand](n, "user", "address"))
	toUsers := troupe.Must(troupe.Outbox[UserCommand](n, "address", "user"))
	users := troupe.Must(troupe.DurableStateFunc(n, "user", func(e *troupe.Entity) Users { return Users{id: e.ID(), addresses: toAddresses} }))
	addresses := troupe.Must(troupe.DurableState(n, "address", Addresses{users: toUsers}))
	userReader := troupe.Must(troupe.NewReader[User, User](n, users))
	addressReader := troupe.Must(troupe.NewReader[Address, Address](n, addresses))

	db := troupe.Must(n.DB())
	troupe.Must(db.ExecContext(n.Context(), schema))
	troupe.Must(troupe.SQLStateProjection(n, "users", users, storeUser))

	statuses := troupe.Statuses{errEmail: http.StatusUnprocessableEntity, errPending: http.StatusConflict}
	return httpapi.Serve(n, httpapi.Config{Title: "Directory", Statuses: statuses, RefuseNUL: true}, func(api *httpapi.API) {
		httpapi.Command[Update](api, "PUT /users/{id}", users, httpapi.Status(http.StatusAccepted))
		httpapi.State(api, "GET /users/{id}", userReader)
		httpapi.Func(api, "GET /teams/{team}", table{db}.members)
		httpapi.Func(api, "GET /holder", register{addressReader}.holder)
	})
}

func main() {
	troupe.Main("directory", troupe.Options{Drivers: []persistence.Driver{sqlite.Driver{}}}, setup)
}
