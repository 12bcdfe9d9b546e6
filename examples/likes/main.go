// Command likes counts the likes of posts: a whole sharded, persistent HTTP service in one file.
package main

import (
	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

// Like is the command that adds a like to a post. The reply is the new number of likes.
type Like struct {
	actor.MessageOf[Like]
	actor.Returns[int]
}

// Liked is the event that is stored.
type Liked struct{}

// Post is the behaviour of a post entity. Its state is the number of likes.
type Post struct {
	persistence.Effects[int, Liked]
}

// Decide stores an event, and then answers.
func (p Post) Decide(_ int, c Like) persistence.Effect[int, Liked] {
	return persistence.ReplyWith(p.Persist(Liked{}), c, func(likes int) int { return likes })
}

// Evolve applies a new event, or one that is replayed after a restart.
func (Post) Evolve(likes int, _ Liked) int { return likes + 1 }

func setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(troupe.Named[Like]("likes.Like.v1"), troupe.Named[Liked]("likes.Liked.v1")))
	posts := troupe.Must(troupe.EventSourced(n, "post", Post{}))
	return httpapi.Serve(n, httpapi.Config{Title: "Likes"}, func(api *httpapi.API) {
		httpapi.Command[Like](api, "POST /posts/{id}/likes", posts)
	})
}

func main() {
	troupe.Main("likes", troupe.Options{Drivers: []persistence.Driver{sqlite.Driver{}}}, setup)
}
