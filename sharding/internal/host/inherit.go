package host

import (
	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
)

// Messages about the states of the former host.
type (
	// fetchExpired says that the shard has waited long enough for them.
	fetchExpired struct{}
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
	ctx.After(warm.Timeout, fetchExpired{})
	actor.AskAsThen(ctx, sh.former.Region, any(GetStates{sh.number, sh.former.Epoch}), func(former States, err error) {
		sh.fetched(ctx, former, err)
	})
}

// fetched takes the first outcome. A later answer may be stale, because entities have started since.
func (sh *shard) fetched(ctx *actor.Context, former States, err error) {
	if sh.former.Region.IsZero() {
		return
	}
	sh.former = Former{}
	if err != nil {
		sh.log(ctx, zerolog.WarnLevel).Err(err).Msg("the states of the entities haven't arrived from the former host; the entities start cold")
	}
	sh.states.inherit(former)
	if d := sh.settings.PassivateAfter; d > 0 {
		ctx.After(d, dropStates{})
	}
	sh.prepare(ctx)
}
