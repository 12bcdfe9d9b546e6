package host

import (
	"maps"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
)

// offers has the states of shards that have left this node, until their next hosts fetch them or
// warm.Timeout is over. It belongs to the region's turn.
type offers struct{ byShard map[uint32]offer }

type offer struct {
	epoch  actor.Epoch
	states States
	until  time.Time
}

// add takes the states of a shard that has stopped.
func (o *offers) add(ctx *actor.Context, name string, shard uint32, epoch actor.Epoch, s *states) {
	all, skipped, cause := s.take()
	if skipped > 0 {
		ctx.Log().Warn().Str("sharding", name).Uint32("shard", shard).Int("entities", skipped).Err(cause).
			Msg("the states of some entities can't be passed on; those entities start cold")
	}
	if len(all.ByID) == 0 {
		return
	}
	if o.byShard == nil {
		o.byShard = map[uint32]offer{}
	}
	o.byShard[shard] = offer{epoch, all, ctx.Now().Add(warm.Timeout)}
}

// Offers reports whether this node has states of a shard that it has hosted under an epoch.
func (o *offers) Offers(shard uint32, epoch actor.Epoch) bool {
	found, ok := o.byShard[shard]
	return ok && found.epoch == epoch
}

// OffersAny reports whether any states wait for their next host.
func (o *offers) OffersAny() bool { return len(o.byShard) > 0 }

// TakeOffer removes and returns the states that the next host asks for; none if they have expired.
func (o *offers) TakeOffer(m GetStates) States {
	if !o.Offers(m.Shard, m.Epoch) {
		return States{}
	}
	defer delete(o.byShard, m.Shard)
	return o.byShard[m.Shard].states
}

// ExpireOffers drops the states that haven't been fetched in time.
func (o *offers) ExpireOffers(now time.Time) {
	maps.DeleteFunc(o.byShard, func(_ uint32, found offer) bool { return !now.Before(found.until) })
}
