package host

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// What a shard does with the answers of its holders.

func (sh *shard) formerHostAt(epoch actor.Epoch) *formerHost {
	i := slices.IndexFunc(sh.formerHosts, func(h *formerHost) bool { return h.Epoch == epoch })
	if i < 0 {
		return nil
	}
	return sh.formerHosts[i]
}

// heard takes the news of a holder. A holder that is over is heard to have no ids.
func (sh *shard) heard(ctx *actor.Context, m Lingering) {
	h := sh.formerHostAt(m.Epoch)
	if h == nil {
		return
	}
	remaining := map[string]idState{}
	for _, id := range slices.Concat(m.Working, m.Answering, m.Ended) {
		remaining[id] = idHeld
	}
	first := h.ids == nil
	if first && len(remaining) > 0 && !sh.asksForIDs {
		return // the former host's backlog has to be forwarded first
	}
	sh.inheritStates(ctx, m.States)
	sh.startFreed(ctx, sh.free(h, remaining), m.Done)
	sh.beginForwarding(h, m.Answering)
	if len(h.ids) == 0 {
		sh.table.region.LingerGroupCollected(sh.number, h.Former)
	}
	if sh.ready && sh.handOff == serving && len(h.taken) == 0 {
		sh.take(h, m.Ended)
	}
	if first && sh.asksForIDs && !sh.awaitsIDs() {
		sh.prepare(ctx)
	}
	sh.stopIfDrained(ctx)
}

// beginForwarding takes the lock, and sends the messages that have waited for entities that can answer.
func (sh *shard) beginForwarding(h *formerHost, answering []string) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.stopping {
		return // the holder has been flushed
	}
	var waiting []Message
	for _, id := range answering {
		if h.ids[id] != idHeld {
			continue
		}
		h.ids[id] = idForwarded
		if r := sh.records.get(id); r != nil {
			waiting = append(waiting, r.buffered...)
			r.emptyBuffer()
			sh.remove(id)
		}
	}
	for i := range waiting {
		waiting[i].mark = hopsLingering
	}
	h.queue.Prepend(waiting...) // the queue has no other messages for these entities
	h.queue.Flush()
}

// take takes the lock, and stops forwarding for entities that have ended.
func (sh *shard) take(h *formerHost, ended []string) {
	sh.mu.Lock()
	for _, id := range ended {
		if h.has(id) {
			h.ids[id], h.taken = idTaken, append(h.taken, id)
		}
	}
	h.fenced = false
	sh.mu.Unlock()
	if len(h.taken) > 0 {
		sh.afterForwarding(h, forwarded{h})
	}
}

func (sh *shard) forwarded(ctx *actor.Context, h *formerHost) {
	if len(h.taken) > 0 {
		h.fenced = true
		sh.askFormerHost(ctx, h)
	}
}

// free takes the lock, notes the ids of a first answer, and removes the ids that the holder no longer has. Their entities get the returned messages.
func (sh *shard) free(h *formerHost, remaining map[string]idState) (freed []string) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if h.ids == nil {
		h.ids = remaining
	}
	for _, id := range slices.Sorted(maps.Keys(h.ids)) {
		if _, stays := remaining[id]; !stays {
			freed = append(freed, id)
			delete(h.ids, id)
		}
	}
	h.taken = slices.DeleteFunc(slices.Clone(h.taken), func(id string) bool { return !h.has(id) })
	if len(h.ids) == 0 {
		sh.retire(h)
	}
	if len(freed) > 0 {
		sh.mergeInherited(func(id string) bool { return !sh.isHeld(id) })
	}
	return freed
}

// startFreed starts the freed entities that have messages or are remembered.
func (sh *shard) startFreed(ctx *actor.Context, freed, done []string) {
	var starts []*record
	var forgotten []string
	sh.mu.Lock()
	for _, id := range freed {
		r := sh.records.get(id)
		switch {
		case r != nil:
		case sh.remembered == nil || !sh.remembered.stored[id]:
			continue
		case slices.Contains(done, id):
			forgotten = append(forgotten, id)
			continue
		default:
			r = sh.newRecord(id)
			sh.records.add(id, r)
		}
		if sh.policy != nil {
			sh.makeRoom(id, r)
		}
		starts = append(starts, r)
	}
	sh.mu.Unlock()
	sh.forget(ctx, forgotten...)
	for _, r := range starts {
		sh.start(ctx, r)
	}
}
