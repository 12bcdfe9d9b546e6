package reading

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/states"
)

// A read skips a snapshot that is older than a field of the state, and replays the history instead. Only
// the entity can replace that snapshot, because snapshots also hold its bookkeeping. If it receives no
// more commands, every read would stay slow. So the reader starts it, which is called a renewal.

const (
	// renewalPause is the least time between two renewals of one type on a node. It keeps a report
	// that reads all entities from starting them all.
	renewalPause = time.Second
	// renewalRetry is the least time between two renewals of one entity. A renewal has no effect if an
	// older version of the program hosts the entity, or if its snapshots fail. A popular entity of that
	// kind must not use up the renewals of all the others.
	renewalRetry = time.Minute
)

// renewals limits the rate of a type's renewals.
type renewals struct {
	mu     sync.Mutex
	recent []renewal // those within renewalRetry, oldest first
}

type renewal struct {
	entityID string
	at       time.Time
}

// admit reports whether the entity may be renewed now, and if so records that it is.
func (r *renewals) admit(entityID string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recent = slices.DeleteFunc(r.recent, func(earlier renewal) bool { return now.Sub(earlier.at) >= renewalRetry })
	prevents := func(earlier renewal) bool { return earlier.entityID == entityID || now.Sub(earlier.at) < renewalPause }
	if slices.ContainsFunc(r.recent, prevents) {
		return false
	}
	r.recent = append(r.recent, renewal{entityID, now})
	return true
}

// renewAfter renews the entity's snapshot if the read that has returned state has skipped it.
func (t *Type) renewAfter(entityID string, state states.State) {
	if state.Outdated && !state.Deleted {
		t.renew(entityID)
	}
}

// renew starts the entity, unless the limits prevent it. It doesn't block, and ignores failures, after
// which a later read tries again.
func (t *Type) renew(entityID string) {
	stores := &t.cfg.Persistence
	savesSnapshots := !stores.SkipRecovery && stores.RecoverTo == 0
	if t.cfg.Entity == nil || !savesSnapshots || t.cfg.Life.Err() != nil || !t.renewals.admit(entityID, t.sys.Clock().Now()) {
		return
	}
	// Every actor answers an Identify without seeing it, in every release.
	to, message := actor.PID{}, any(actor.Identify{})
	if c, isProxy := t.changes.(*client); isProxy {
		// Only a host knows for sure whether the entities are remembered: a node without a store has
		// to leave that setting out.
		hosts := c.hosts()
		if len(hosts) == 0 {
			return
		}
		to, message = t.sys.RefAt(c.choose(hosts, c.failovers.Load()), serverPath), query{Subject: renewSnapshot, Type: t.cfg.Name, ID: t.persistenceID(entityID)}
	} else {
		to = t.cfg.Entity(entityID)
	}
	answer := t.sys.Promise(renewalRetry, func(any, error) {})
	if err := to.Offer(message, answer.PID()); err != nil {
		answer.Fail(err)
	}
}
