package main

import (
	"context"
	"database/sql"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/projection"
)

// illustrate has a worker make a thumbnail for each new auction with an image.
func (h *house) illustrate(ctx context.Context, events []projection.Event) error {
	for _, e := range events {
		if opened, ok := e.Value.(Opened); ok && opened.Image != "" {
			thumb, err := actor.Call(ctx, h.painters, Paint{Image: opened.Image})
			if err != nil {
				return err
			}
			if _, err = actor.Call(ctx, h.auctions.Ref(e.EntityID()), Illustrate{Thumb: thumb}); err != nil {
				return err
			}
		}
	}
	return nil
}

const schema = `CREATE TABLE IF NOT EXISTS listing (id TEXT PRIMARY KEY, title TEXT NOT NULL, cents INTEGER NOT NULL, deadline BIGINT NOT NULL)`

// Listing is a row of the table of open auctions.
type Listing struct {
	ID       string `json:"id"`
	Title    string `json:"title"`
	Cents    int    `json:"cents"`
	Deadline int64  `json:"deadline"`
}

func storeListing(ctx context.Context, tx *sql.Tx, a troupe.State[Auction], _ projection.Event) error {
	if a.Value.Status != "open" {
		_, err := tx.ExecContext(ctx, `DELETE FROM listing WHERE id = $1`, a.ID)
		return err
	}
	_, err := tx.ExecContext(ctx, `INSERT INTO listing (id, title, cents, deadline) VALUES ($1, $2, $3, $4)
		ON CONFLICT (id) DO UPDATE SET cents = excluded.cents, deadline = excluded.deadline`,
		a.ID, a.Value.Title, a.Value.Best.Cents, a.Value.Deadline.Unix())
	return err
}

func (h *house) listings(ctx context.Context, _ struct{}) ([]Listing, error) {
	rows, err := h.db.QueryContext(ctx, `SELECT id, title, cents, deadline FROM listing ORDER BY deadline, id LIMIT 100`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	all := []Listing{}
	for rows.Next() {
		var l Listing
		if err := rows.Scan(&l.ID, &l.Title, &l.Cents, &l.Deadline); err != nil {
			return nil, err
		}
		all = append(all, l)
	}
	return all, rows.Err()
}
