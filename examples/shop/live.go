package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

// Update is a message for the clients of /live: a product's new stock level, or the current
// bestsellers.
type Update struct {
	Stock       *Level  `json:"stock,omitempty"`
	Bestsellers []Sales `json:"bestsellers,omitempty"`
}

// publish sends u to the /live streams on all nodes. Delivery is at most once.
func publish(ctx *actor.Context, updates *troupe.TopicRef[Update], u Update) {
	if err := updates.Publish(u); err != nil {
		ctx.Slog().Debug("an update is lost", "error", err)
	}
}

// ticker publishes the bestsellers every five seconds, which also keeps idle streams open. It is a
// singleton, so there is one query and one update, however many nodes and clients there are.
type ticker struct {
	db      *sql.DB
	updates *troupe.TopicRef[Update]
}

type tick struct{}

const tickEvery = 5 * time.Second

func newTicker(db *sql.DB, updates *troupe.TopicRef[Update]) func() actor.Receiver[tick] {
	return func() actor.Receiver[tick] { return ticker{db, updates} }
}

func (ticker) PreStart(ctx *actor.Context) error {
	ctx.After(tickEvery, tick{})
	return nil
}

// Receive queries the bestsellers in the background and publishes them. It sets the next timer only
// when the query has finished, so queries never overlap.
func (t ticker) Receive(ctx *actor.Context, _ tick) {
	query := func(ctx context.Context) ([]Sales, error) { return bestsellers(ctx, t.db, 3) }
	actor.Go(ctx, query, func(top []Sales, err error) {
		ctx.After(tickEvery, tick{})
		if err != nil {
			ctx.Slog().Warn("the bestsellers can't be read", "error", err)
			return
		}
		publish(ctx, t.updates, Update{Bestsellers: top})
	})
}

// live sends updates as server-sent events. The response ends if the client falls behind or the node
// stops; a browser then reconnects.
func (a api) live(w http.ResponseWriter, r *http.Request) {
	stream, err := a.updates.Stream(r.Context())
	if err != nil {
		statuses.Respond(w, r, nil, err)
		return
	}
	defer stream.Close()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	out := http.NewResponseController(w)
	for out.Flush() == nil {
		update, err := stream.Next(r.Context())
		if err != nil {
			return
		}
		data, _ := json.Marshal(update)                     // can't fail for this type
		_ = out.SetWriteDeadline(time.Now().Add(tickEvery)) // drops a client that has stopped reading
		fmt.Fprintf(w, "data: %s\n\n", data)
	}
}
