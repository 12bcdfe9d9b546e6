package core

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/base/doubling"
)

// With work pulling, a message at which consumers stop repeatedly is postponed. The delay doubles
// from delayMin to delayMax. The message is never given up, because the cause may be an outage.
const (
	delayMin = 100 * time.Millisecond
	delayMax = 30 * time.Second
	// postponedMax is the number of postponed messages at which the producer accepts no new ones.
	// They take no place in any window, so nothing else would limit them.
	postponedMax = 1000
	// hurriedDelayMax replaces delayMax after [Producer.Hurry].
	hurriedDelayMax = 500 * time.Millisecond
)

// retries is the producer's record of stopped consumers, and of the messages at which they stopped.
type retries struct {
	postponed map[uint64]postponed // messages withheld from all consumers until Resume, by ID
	// stops counts, by message ID, the consumers that have stopped while it was their current message.
	stops map[uint64]int
	// fruitless counts the consumers that stopped before their first confirmation, at a message that
	// hadn't failed before. fruitlessRun counts those since any consumer's first confirmation.
	fruitless, fruitlessRun int
	lastProbation           int // value of fruitless when the last probation began
	hurried                 bool
}

type postponed struct {
	Item
	required bool // whether the caller has required the delay
}

// Postponement asks the caller of a [Producer] to call [Producer.Resume] with ID after Delay.
type Postponement struct {
	ID    uint64
	Delay time.Duration
}

// retryDelay returns how long a message waits after the given number of consumers have stopped at it.
// The first stop causes no delay, because it usually has another reason, such as an update.
func (r *retries) retryDelay(stops int) time.Duration {
	if stops < 2 {
		return 0
	}
	limit := delayMax
	if r.hurried {
		limit = hurriedDelayMax
	}
	return doubling.Pause(delayMin, limit, stops-2)
}

// Ended handles the stop of the consumer peer, and requeues its unconfirmed messages for other
// consumers. The stop counts against the first of them, which the consumer was handling.
//
// With work pulling, messages may be postponed instead. minDelay, unless it is nil, returns a delay that
// the caller requires for a message, or 0. Without work pulling nothing is postponed, because the order
// must be kept.
func (p *Producer[P]) Ended(peer P, minDelay func(id uint64) time.Duration) {
	s := p.find(peer)
	if s == nil || len(s.items) == 0 {
		p.remove(peer)
		return
	}
	current := s.items[0].ID
	p.stops[current]++
	if p.stops[current] == 1 && !s.hasConfirmed() {
		p.fruitless++
		p.fruitlessRun++
	}
	if p.cfg.WorkPulling {
		s.items = slices.DeleteFunc(s.items, func(i Item) bool {
			var delay time.Duration
			if minDelay != nil {
				delay = minDelay(i.ID)
			}
			required := delay > 0
			if i.ID == current {
				delay = max(delay, p.retryDelay(p.stops[current]))
			}
			if delay > 0 {
				p.postponed[i.ID] = postponed{i, required}
				p.out.Postponements = append(p.out.Postponements, Postponement{i.ID, delay})
			}
			return delay > 0
		})
	}
	p.remove(peer)
}

// Resume requeues the postponed message id.
func (p *Producer[P]) Resume(id uint64) {
	i, ok := p.postponed[id]
	if !ok {
		return
	}
	delete(p.postponed, id)
	f := p.flows[0]
	at, _ := slices.BinarySearchFunc(f.queue, i.Item, byID)
	f.queue = slices.Insert(f.queue, at, i.Item)
	p.assign(f)
}

// noteConfirmed must be called before the first n messages of s are removed as confirmed.
func (p *Producer[P]) noteConfirmed(s *stream[P], n int) {
	if !s.hasConfirmed() {
		p.fruitlessRun = 0
	}
	if len(p.stops) > 0 {
		for _, i := range s.items[:n] {
			delete(p.stops, i.ID)
		}
	}
}

// Hurry retries now whatever waits because of earlier failures, and shortens later delays. A stopping
// node calls it, because it would give up before a long delay has passed. Delays that the caller of
// [Producer.Ended] has required stay.
func (p *Producer[P]) Hurry() {
	p.hurried = true
	for _, id := range slices.Sorted(maps.Keys(p.postponed)) {
		if !p.postponed[id].required {
			p.Resume(id)
		}
	}
	for _, f := range p.flows {
		if f.open > 0 && len(f.streams) == 0 {
			f.tries = min(f.tries, 1) // the invitation still counts as a repeated one
			p.invite(f)
		}
	}
}

// Failing describes the unconfirmed messages at which consumers stop repeatedly.
type Failing struct {
	Messages int    // number of such messages
	ID       uint64 // the message at which the most consumers have stopped; the oldest if several tie
	Stops    int    // how many consumers have stopped at that message
}

// Failing returns the messages at which at least minStops consumers have stopped.
func (p *Producer[P]) Failing(minStops int) (f Failing) {
	for id, stops := range p.stops { //det:ok the result doesn't depend on the order
		if stops < minStops {
			continue
		}
		f.Messages++
		if stops > f.Stops || stops == f.Stops && id < f.ID {
			f.ID, f.Stops = id, stops
		}
	}
	return f
}
