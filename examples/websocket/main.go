// Command websocket serves chat rooms over WebSockets. A client that loses its node resumes on
// another one, and neither misses nor repeats a message.
package main

import (
	"net/http"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

// Say adds a message to a room. The reply is the number of the room's messages.
type Say struct {
	actor.MessageOf[Say]
	actor.Returns[int]
	User, Key, Text string
}

// CommandID lets the room recognise a message that a client sends again after a reconnect.
func (s Say) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: s.User + "/" + s.Key}
}

// Said is the event that is stored.
type Said struct{ User, Key, Text string }

// Rooms is the behaviour of every room. The state is only a count, because clients read the
// messages from the journal.
type Rooms struct {
	persistence.Effects[int, Said]
}

// Decide stores a message.
func (b Rooms) Decide(count int, s Say) persistence.Effect[int, Said] {
	return persistence.Reply(b.Persist(Said{s.User, s.Key, s.Text}), s, count+1)
}

// Evolve counts a message.
func (Rooms) Evolve(count int, _ Said) int { return count + 1 }

func setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(
		troupe.Named[Say]("rooms.Say.v1"), troupe.Named[Said]("rooms.Said.v1"), troupe.Named[Typing]("rooms.Typing.v1"),
	))
	var cfg troupe.EntityConfig[int, Say]
	cfg.Persistence.SnapshotEvery = 1000
	rooms := troupe.Must(troupe.EventSourced(n, "room", Rooms{}, cfg))
	reader := troupe.Must(troupe.NewReader[int, Said](n, rooms))

	mux := http.NewServeMux()
	mux.Handle("GET /rooms/{id}", server{n, rooms, reader})
	return n.Serve(mux)
}

func main() {
	troupe.Main("rooms", troupe.Options{Drivers: []persistence.Driver{sqlite.Driver{}}}, setup)
}
