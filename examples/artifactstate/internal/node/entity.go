package node

import (
	"time"

	"github.com/troupe-go/troupe/examples/artifactstate/internal/artifact"
	"github.com/troupe-go/troupe/persistence"
)

// entity is the event-sourced behaviour for one pair of user and artifact. It calls the functions
// of package artifact with the current time, and adds the node's address to each reply.
type entity struct {
	persistence.Effects[artifact.State, artifact.Event]
	now  func() time.Time
	host string
}

// Decide answers a command after its event, if there is one, is stored.
func (e entity) Decide(s artifact.State, c artifact.Command) persistence.Effect[artifact.State, artifact.Event] {
	events, err := artifact.Decide(e.now(), s, c)
	if err != nil {
		return persistence.Reply(e.None(), c, artifact.Reply{State: s, TooLate: true, Host: e.host})
	}
	return persistence.ReplyWith(e.Persist(events...), c, func(s artifact.State) artifact.Reply {
		return artifact.Reply{State: s, Host: e.host}
	})
}

func (entity) Evolve(s artifact.State, e artifact.Event) artifact.State { return s.Evolve(e) }
