package saga

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// local has what the entities of one type share on a node. The zero value is ready for use.
type local struct {
	mu       sync.Mutex
	entities map[*entity]Status
	attempts map[string]*actor.Latch // by id: opens when the latest attempt has returned
	calling  int                     // goroutines that are calling the store of reminders
	queue    []func()                // calls that wait, one for each entity at most
	// completions has, by id, the last events of sagas whose irreversible last step has succeeded, until they are stored. An
	// entity that restarts after a failed write must not take the outcome of that step for unknown.
	completions map[string]completion
	writeErr    error
	failedAt    time.Time
}

// completion has the events for the success of the step at which a saga is.
type completion struct {
	at     int // see [progress].at
	events []event
}

const (
	// maxCompletions limits the completions, because the entry of a saga that moves to another node stays.
	maxCompletions = 1 << 14
	// maxCalls limits the concurrent calls of the store of reminders, and so its connections.
	maxCalls = 16
	// maxWriteRetry is the longest pause before an entity repeats a call of that store.
	maxWriteRetry = 10 * time.Second
)

func (l *local) set(e *entity, s Status) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.entities == nil {
		l.entities = map[*entity]Status{}
	}
	l.entities[e] = s
}

func (l *local) remove(e *entity) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.entities, e)
	if len(l.entities) == 0 {
		l.entities = nil // a map keeps the memory of a burst
	}
}

func (l *local) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entities)
}

// setCompletion remembers the last events of a saga, or forgets them if c is zero.
func (l *local) setCompletion(id string, c completion) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case c.events == nil:
		delete(l.completions, id)
	case l.completions == nil:
		l.completions = map[string]completion{id: c}
	case len(l.completions) < maxCompletions:
		l.completions[id] = c
	}
}

func (l *local) completion(id string) completion {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.completions[id]
}

// find returns the ids of the first entities with a status, in the order of the index.
func (l *local) find(q findLocal) (ids []string) {
	l.mu.Lock()
	for e, s := range l.entities { //det:ok sorted below
		if s == q.Status {
			ids = append(ids, e.id)
		}
	}
	l.mu.Unlock()
	ids = slices.DeleteFunc(ids, func(id string) bool { return compareIDs(id, q.After) <= 0 })
	slices.SortFunc(ids, compareIDs)
	return ids[:min(len(ids), max(0, q.Most))]
}

// exclude waits until the earlier attempts of a saga have returned, including those of earlier
// incarnations of its entity. The caller must call end when its own attempt has returned.
func (l *local) exclude(sys *actor.System, id string) (end func()) {
	own := new(actor.Latch)
	l.mu.Lock()
	if l.attempts == nil {
		l.attempts = map[string]*actor.Latch{}
	}
	earlier := l.attempts[id]
	l.attempts[id] = own
	l.mu.Unlock()
	if earlier != nil {
		sys.Executor().Wait(earlier)
	}
	return func() {
		l.mu.Lock()
		if l.attempts[id] == own {
			delete(l.attempts, id)
		}
		l.mu.Unlock()
		own.Open()
	}
}

// submit runs a call of the store of reminders on one of a few goroutines. A call that waits has no goroutine,
// because the runtime never frees all the memory of a burst of them. The call must not panic.
func (l *local) submit(sys *actor.System, call func()) {
	l.mu.Lock()
	l.queue = append(l.queue, call)
	start := l.calling < maxCalls
	if start {
		l.calling++
	}
	l.mu.Unlock()
	if start {
		sys.Executor().Go(func() {
			for call := l.take(); call != nil; call = l.take() {
				call()
			}
		})
	}
}

// take returns the next call, or nil if the caller's goroutine is to end.
func (l *local) take() (call func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 {
		l.calling, l.queue = l.calling-1, nil
		return nil
	}
	call, l.queue[0] = l.queue[0], nil
	l.queue = l.queue[1:]
	return call
}

func (l *local) writeFailed(now time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writeErr, l.failedAt = err, now
}

// err returns the error of a write that may not have succeeded since.
func (l *local) err(now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.failedAt) > maxWriteRetry+storeTimeout {
		return nil
	}
	return l.writeErr
}
