package host

import (
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
)

// Before a new shard starts any entity, it takes these steps in order, as far as they apply:
//
//  1. It acquires its own lease.
//  2. It fetches the backlog and the warm states from the previous host.
//  3. It asks the former hosts which entities still linger there.
//  4. It reads the remembered entities from the store.

// Messages about the warm states of the previous host.
type (
	// fetchExpired ends a wait for the states. arrivals is the previous host's actor.Arrivals from
	// when the wait began.
	fetchExpired struct{ arrivals uint64 }
	// fetchEnded carries the outcome of the request.
	fetchEnded struct {
		states States
		err    error
	}
	// dropStates discards the unused states, whose entities would have been passivated by now.
	dropStates struct{}
)

// fetchStates requests the entities' states from the previous host, if it has any.
func (sh *shard) fetchStates(ctx *actor.Context) {
	if sh.former.Region.IsZero() {
		sh.prepare(ctx)
		return
	}
	ctx.After(fetchTimeout(ctx.System()), fetchExpired{actor.Arrivals(sh.former.Region)})
	self := ctx.Self()
	answer := ctx.System().Promise(transit.Max, func(v any, err error) {
		states, _ := v.(States)
		if f, failed := v.(actor.Failure); failed {
			err = f.Err
		}
		sh.notify(self, fetchEnded{states, err})
	})
	sh.fetch = &answer
	sh.requestStates(ctx)
}

func (sh *shard) requestStates(ctx *actor.Context) {
	ctx.TellFrom(sh.former.Region, GetStates{Shard: sh.number, Epoch: sh.former.Epoch}, *sh.fetch)
}

// endFetch closes the request for the states, so that a late answer becomes a dead letter.
func (sh *shard) endFetch() {
	if sh.fetch != nil {
		sh.fetch.Fail(actor.ErrTimeout)
		sh.fetch = nil
	}
}

// fetchExpired gives up on the states, unless data still arrives from the previous host's address.
// That data may be unrelated, so the request is repeated. The repetition fails if the host has
// exited; otherwise its answer follows the first answer, or replaces a lost one.
func (sh *shard) fetchExpired(ctx *actor.Context, m fetchExpired) {
	if arrivals := actor.Arrivals(sh.former.Region); !sh.former.Region.IsZero() && arrivals != m.arrivals {
		ctx.After(fetchTimeout(ctx.System()), fetchExpired{arrivals})
		sh.requestStates(ctx)
		return
	}
	sh.fetched(ctx, States{}, actor.ErrTimeout)
}

// fetched handles the first outcome of the request. A later answer is ignored, because entities may
// have started meanwhile, which makes its states stale.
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
	sh.with(func(s *entitySet) {
		for _, r := range s.endInheriting() {
			sh.deferred = append(sh.deferred, r)
			s.touch(r.id, r)
		}
	})
	sh.prepare(ctx)
}

// inheritStates keeps the states from a former host for at least PassivateAfter.
func (sh *shard) inheritStates(ctx *actor.Context, former States) {
	sh.states.inherit(former)
	if d := sh.settings.PassivateAfter; d > 0 && len(former.ByID) > 0 {
		ctx.AfterKey(dropStates{}, d, dropStates{})
	}
}

// prepare performs the last two steps of the shard's start, and then lets entities start.
func (sh *shard) prepare(ctx *actor.Context) {
	if sh.formerHosts().awaitsIDs() {
		sh.readiness = askingForIDs
		sh.askFormerHosts(ctx)
		return
	}
	sh.readiness = preparing
	if sh.remembered == nil {
		sh.becomeReady(ctx)
		return
	}
	sh.remembered.load(ctx, func(ids []string) {
		sh.toRestore = ids
		sh.becomeReady(ctx)
		sh.restore(ctx)
		if sh.number == 0 && sh.settings.ShardCounts != nil {
			sh.adoptFormerShards(ctx, 0)
		}
	})
}

// heard handles a former host's list of its lingering entities. An empty list ends that linger group.
func (sh *shard) heard(ctx *actor.Context, m Lingering) {
	all := sh.formerHosts()
	i := slices.IndexFunc(all, func(h *formerHost) bool { return h.Epoch == m.Epoch })
	if i < 0 {
		return
	}
	h, first := all[i], all[i].ids == nil
	if first && !m.isEmpty() && sh.readiness != askingForIDs {
		return // the previous host's backlog has to arrive before any message is forwarded
	}
	sh.inheritStates(ctx, m.States)
	sh.startFreed(ctx, h, m)
	sh.with(func(s *entitySet) { s.beginForwarding(h, m.Answering) })
	if len(h.ids) == 0 {
		sh.region.LingerGroupCollected(sh.number, h.Former)
	}
	if sh.readiness == ready && sh.handOff().IsServing() && len(h.taken) == 0 {
		sh.with(func(*entitySet) { h.take(m.Ended) })
		if len(h.taken) > 0 {
			sh.afterForwarding(h, forwarded{h})
		}
	}
	if first && sh.readiness == askingForIDs && !sh.formerHosts().awaitsIDs() {
		sh.prepare(ctx)
	}
	sh.stepHandOff(ctx, handoff.Progress)
}

// startFreed starts the entities that a former host no longer lists, if they have messages or are
// remembered.
func (sh *shard) startFreed(ctx *actor.Context, h *formerHost, m Lingering) {
	remaining := map[string]idState{}
	for _, id := range slices.Concat(m.Working, m.Answering, m.Ended) {
		remaining[id] = idHeld
	}
	var starts []*record
	var finished []string
	sh.with(func(s *entitySet) {
		for _, id := range s.free(h, remaining) {
			r := s.records.get(id)
			switch {
			case r != nil:
			case sh.remembered == nil || !sh.remembered.stored[id]:
				continue
			case slices.Contains(m.Done, id):
				finished = append(finished, id)
				continue
			default:
				r = s.add(id)
			}
			s.touch(id, r)
			starts = append(starts, r)
		}
	})
	sh.forget(ctx, finished...)
	for _, r := range starts {
		sh.start(ctx, r)
	}
}
