package host

import (
	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/transit"
)

// Messages about the states of the former host.
type (
	// fetchExpired says that the shard has waited for them since the former host's actor.Arrivals were these.
	fetchExpired struct{ arrivals uint64 }
	// fetchEnded has the outcome of the request for them.
	fetchEnded struct {
		states States
		err    error
	}
	// dropStates says that their entities would have been passivated by now.
	dropStates struct{}
)

// fetchStates gets the entities' states from the former host, if it has any, and then prepares the
// shard.
func (sh *shard) fetchStates(ctx *actor.Context) {
	if sh.former.Region.IsZero() {
		sh.prepare(ctx)
		return
	}
	ctx.After(fetchTimeout(ctx.System()), fetchExpired{actor.Arrivals(sh.former.Region)})
	self, ended := ctx.Self(), &sh.ended
	answer := ctx.System().Promise(transit.Max, func(v any, err error) {
		states, _ := v.(States)
		if f, failed := v.(actor.Failure); failed {
			err = f.Err
		}
		if !ended.Load() {
			self.Tell(fetchEnded{states, err})
		}
	})
	sh.fetch = &answer
	sh.requestStates(ctx)
}

func (sh *shard) requestStates(ctx *actor.Context) {
	ctx.TellFrom(sh.former.Region, GetStates{Shard: sh.number, Epoch: sh.former.Epoch, TakesBacklog: true}, *sh.fetch)
}

// endFetch closes the request for the states, so that a late answer becomes a dead letter.
func (sh *shard) endFetch() {
	if sh.fetch != nil {
		sh.fetch.Fail(actor.ErrTimeout)
		sh.fetch = nil
	}
}

// fetchExpired gives up the states, unless data still arrives from the former host's address. That data may be unrelated, so the
// request is repeated: it fails if the host has ended, and otherwise its answer follows the first answer, or replaces a lost answer.
func (sh *shard) fetchExpired(ctx *actor.Context, m fetchExpired) {
	if arrivals := actor.Arrivals(sh.former.Region); !sh.former.Region.IsZero() && arrivals != m.arrivals {
		ctx.After(fetchTimeout(ctx.System()), fetchExpired{arrivals})
		sh.requestStates(ctx)
		return
	}
	sh.fetched(ctx, States{}, actor.ErrTimeout)
}

// fetched takes the first outcome. A later answer may be stale, because entities have started since.
func (sh *shard) fetched(ctx *actor.Context, former States, err error) {
	if sh.former.Region.IsZero() {
		return
	}
	sh.former = Former{}
	sh.endFetch()
	if err != nil {
		sh.log(ctx, zerolog.WarnLevel).Err(err).Msg("the states of the entities haven't arrived from the former host; the entities start cold")
	}
	sh.inheritStates(ctx, former)
	sh.startInherited()
	sh.prepare(ctx)
}

// inheritStates keeps the states from a former host for at least PassivateAfter.
func (sh *shard) inheritStates(ctx *actor.Context, former States) {
	sh.states.inherit(former)
	if d := sh.settings.PassivateAfter; d > 0 && len(former.ByID) > 0 {
		ctx.AfterKey(dropStates{}, d, dropStates{})
	}
}

// startInherited makes the entities start for which the former host has sent messages.
func (sh *shard) startInherited() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	added := sh.endInheriting()
	sh.deferred = append(sh.deferred, added...)
	if sh.policy != nil {
		for _, r := range added {
			sh.makeRoom(r.id, r)
		}
	}
}
