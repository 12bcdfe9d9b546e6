package permit

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// EntityID is the id of the only entity of a limit's entity type.
const EntityID = "permits"

// TypeOf returns the name of the entity type of the named limit.
func TypeOf(name string) string { return "limit-" + name }

// To returns a durable message to the named limit.
func To(name string, command Command) persistence.Message {
	return persistence.Message{Type: TypeOf(name), ID: EntityID, Command: command}
}

// Limit is a node's handle to a limit, wherever its entity runs. It is safe for concurrent use.
type Limit struct {
	sys    *actor.System
	name   string
	rules  Rules
	entity actor.Ref[Command]
	hosted atomic.Pointer[usage] // the limit's current usage; nil unless its entity runs on this node
}

// Start declares a limit on the system. The function start must start the entity type named
// [TypeOf](name) with [Limit.NewBehaviour], and return the ref of the entity [EntityID].
func Start(sys *actor.System, name string, rules Rules, start func(*Limit) (actor.Ref[Command], error)) (_ *Limit, err error) {
	if err := Register(sys.Registry()); err != nil {
		return nil, err
	}
	l := &Limit{sys: sys, name: name, rules: rules}
	if l.entity, err = start(l); err != nil {
		return nil, err
	}
	return l, component.Put(sys, name, l)
}

// All returns the limits that were declared on a system, sorted by name.
func All(sys *actor.System) []*Limit { return component.All[*Limit](sys) }

// NewBehaviour returns the behaviour for a new incarnation of the limit's entity.
func (l *Limit) NewBehaviour() *Behaviour { return &Behaviour{limit: l} }

// Name returns the name of the limit.
func (l *Limit) Name() string { return l.name }

// Rules returns the bounds that this node's program has declared.
func (l *Limit) Rules() Rules { return l.rules }

// hasSagas reports whether this node has started the sagas of the given entity type, so that the
// limit can send them grants.
func (l *Limit) hasSagas(sagaType string) bool {
	return outbox.Of(l.sys, TypeOf(l.name)).ReceiverOf(sagaType).Commands != nil
}

// Status describes the use of a limit. It has the same fields as saga.LimitStatus.
type Status struct {
	Total        int           `msgpack:"total"`
	PerKey       int           `msgpack:"per_key"`
	Starts       int           `msgpack:"starts"`
	Period       time.Duration `msgpack:"period"`
	InUse        int           `msgpack:"in_use"`
	RecentStarts int           `msgpack:"recent_starts"`
	Waiting      int           `msgpack:"waiting"`
	LongestWait  time.Duration `msgpack:"longest_wait"`
}

// Status asks the limit's entity for its use.
func (l *Limit) Status(ctx context.Context) (Status, error) {
	return actor.Ask(ctx, l.entity, getStatus{})
}

// Hosted returns the limit's use without blocking. ok is false unless the entity runs on this node.
func (l *Limit) Hosted() (_ Status, ok bool) {
	u := l.hosted.Load()
	if u == nil {
		return Status{}, false
	}
	return u.at(l.sys.Clock().Now()), true
}

// usage is a [Status] without the figures that change as time passes.
type usage struct {
	status Status
	oldest time.Time   // when the oldest waiting ticket arrived
	starts []time.Time // times of recent starts; shared with the queue, which only appends to the slice
}

func (l *Limit) usage(q *Queue) *usage {
	r := l.rules
	u := &usage{status: Status{Total: r.Total, PerKey: r.PerKey, Starts: r.Starts, Period: r.Period, InUse: q.holders.Len(), Waiting: q.waiting.Len()}}
	if r.Starts > 0 {
		u.status.RecentStarts, u.starts = q.unstarted, q.starts
	}
	if oldest := q.waiting.Front(); oldest != nil {
		u.oldest = oldest.Value.(*entry).since
	}
	return u
}

func (u *usage) at(now time.Time) Status {
	s := u.status
	s.RecentStarts += len(within(u.starts, s.Period, now))
	if s.Waiting > 0 {
		s.LongestWait = max(0, now.Sub(u.oldest))
	}
	return s
}
