package service

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// Outbox records the arguments of one call of troupe.Outbox or troupe.SagaOutbox, until the
// couriers start.
type Outbox struct {
	From, To  string       // names of the entity types
	Commands  reflect.Type // the receivers' command type; nil if they are sagas
	SagaState reflect.Type // the receivers' state type if they are sagas, and otherwise nil
	LagMax    time.Duration
	BusyMax   int // as in troupe.OutboxConfig; DeclareOutbox fills in the defaults of both limits
}

// Wrap adds the names of the two types to err.
func (o Outbox) Wrap(err error) error {
	return fmt.Errorf("outbox from %q to %q: %w", o.From, o.To, err)
}

const lagMaxDefault = time.Minute

// DeclareOutbox records o, whose couriers start after the setup function.
func (cs *Components) DeclareOutbox(o Outbox) {
	o.LagMax, o.BusyMax = cmp.Or(o.LagMax, lagMaxDefault), cmp.Or(o.BusyMax, courier.BusyMaxDefault)
	cs.outboxes = append(cs.outboxes, o)
}

// startCouriers checks the declared outboxes against the types that setup has started, and starts
// the courier of each type involved.
func (cs *Components) startCouriers() error {
	for _, o := range cs.outboxes {
		if err := cs.checkOutbox(o); err != nil {
			return o.Wrap(err)
		}
	}
	ofLimits, err := cs.outboxesOfLimits()
	if err != nil {
		return err
	}
	bySender := map[string][]Outbox{}
	for _, o := range slices.Concat(cs.outboxes, ofLimits) {
		bySender[o.From] = append(bySender[o.From], o)
		// The receiving type needs a courier too, for its refusals.
		bySender[o.To] = slices.Clip(bySender[o.To])
	}
	for _, name := range slices.Sorted(maps.Keys(bySender)) {
		if err := cs.startCourier(name, bySender[name]); err != nil {
			return fmt.Errorf("outbox of %s: %w", wire.Excerpt(name), err)
		}
	}
	return courier.WatchJournals(cs.life, cs.cluster, cs.journalsWithMessages())
}

// outboxesOfLimits returns the outboxes between each saga type and each limit. Even a type whose steps
// use no limit needs them, to return the permits that an earlier release has requested. They have no
// LagMax, because a refused write would keep a saga from storing the result of its step.
func (cs *Components) outboxesOfLimits() (outboxes []Outbox, err error) {
	between := func(from, to string) Outbox {
		return Outbox{From: from, To: to, LagMax: -1, BusyMax: courier.BusyMaxDefault}
	}
	for _, l := range permit.All(cs.sys) {
		for _, t := range component.All[*saga.Type](cs.sys) {
			limit, sagas := permit.TypeOf(l.Name()), SagaPrefix+t.Name()
			_, journal := cs.roleAndJournal(sagas)
			switch _, _, err := cs.journalOfSenders(journal); {
			case err == nil:
				outboxes = append(outboxes, between(sagas, limit), between(limit, sagas))
			case cs.sagasOf(sagas).UsesLimits:
				return nil, between(sagas, limit).Wrap(err)
			}
		}
	}
	return outboxes, nil
}

// journalsWithMessages returns all readable journals of the node, each with the hosted entity and
// saga types that use it. It doesn't check whether they contain durable messages: any of them may
// hold some from another release of the application, even if this release declares no outbox.
func (cs *Components) journalsWithMessages() (all []courier.Journal) {
	main := courier.Journal{Journal: cs.store, Reader: cs.store}
	for _, t := range cs.hosted {
		if t.journal == nil {
			main.Types = append(main.Types, t.kind)
		} else if reader, ok := journals.UnwrapBreakers(t.journal).(persistence.ReadJournal); ok {
			all = append(all, courier.Journal{Journal: journals.UnwrapBreakers(t.journal), Reader: reader, Types: []string{t.kind}})
		}
	}
	if cs.store != nil {
		all = append(all, main)
	}
	return all
}

// checkStoresMessages returns an error unless the named entity type can store durable messages, and
// its decisions about those that it receives.
func (cs *Components) checkStoresMessages(name string) error {
	switch t := cs.types[name]; {
	case t == nil && cmp.Or(cs.sagasOf(name), cs.sagasOf(SagaPrefix+name)) != nil:
		return fmt.Errorf("%q is a saga type, which can only receive durable messages: pass its name to SagaOutbox, after that of the senders", name)
	case t == nil || !t.started:
		return fmt.Errorf("setup has started no entities named %q: correct the name, or start them on this node too", name)
	case !t.persistent || t.isSaved:
		return fmt.Errorf("the entities %q can't store durable messages or decisions: start them with EventSourced or DurableState", name)
	case t.ignoresState:
		return fmt.Errorf("the durable state %q must be stored again with each message, but SkipRecovery hides it: leave that setting out", name)
	}
	return nil
}

// sagasOf returns the sagas whose entity type is named kind, or nil if there are none.
func (cs *Components) sagasOf(kind string) *outbox.Sagas { return outbox.SagasOf(cs.sys, kind) }

func (cs *Components) checkReceivingSagas(o Outbox) error {
	switch sagas := cs.sagasOf(o.To); {
	case sagas == nil:
		return fmt.Errorf("setup has started no sagas named %q: correct the name, or call Saga on this node too", strings.TrimPrefix(o.To, SagaPrefix))
	case sagas.State != o.SagaState:
		return fmt.Errorf("the state of the sagas is a %v, not a %v: call SagaOutbox[%[1]v]", sagas.State, o.SagaState)
	}
	return nil
}

func (cs *Components) checkOutbox(o Outbox) error {
	if err := cs.checkStoresMessages(o.From); err != nil {
		return err
	}
	if o.SagaState != nil {
		return cs.checkReceivingSagas(o)
	}
	if err := cs.checkStoresMessages(o.To); err != nil {
		return err
	}
	if taken := cs.types[o.To].commands; !o.Commands.AssignableTo(taken) {
		return fmt.Errorf("the receivers take a %v, which a %v isn't: call Outbox[%[1]v]", taken, o.Commands)
	}
	return nil
}

// startCourier starts the courier of the named entity type, and then allows the type's entities to
// send through the given outboxes.
func (cs *Components) startCourier(name string, outboxes []Outbox) (err error) {
	role, journal := cs.roleAndJournal(name)
	cfg := courier.Config{Senders: name, Cluster: cs.cluster, Entity: cs.receiverAt, LagMax: -1}
	declaration := &outbox.Declaration{Self: cs.receiverNamed(name), Receivers: map[string]outbox.Receiver{}}
	for _, o := range outboxes {
		declaration.Receivers[o.To] = cs.receiverNamed(o.To)
		if cfg.LagMax < 0 || o.LagMax > 0 && o.LagMax < cfg.LagMax {
			cfg.LagMax = o.LagMax
		}
		if cfg.BusyMax == 0 || o.BusyMax < cfg.BusyMax {
			cfg.BusyMax = o.BusyMax
		}
	}
	if cs.hasRole(role) {
		if cfg.Journal, cfg.Reader, err = cs.journalOfSenders(journal); err != nil {
			return err
		}
	}
	component.TallyOf(cs.sys).Add(courier.Name(name))
	component.MarkBuiltIn(cs.sys, courier.Name(name))
	running, err := courier.Start(cs.sys, cfg, func(newInstance func(actor.Epoch) actor.Receiver[any]) (actor.Ref[any], error) {
		return singleton.Start(cs.cluster, singleton.Config[any]{Name: courier.Name(name), Role: role, NewWithEpoch: newInstance})
	})
	if err != nil {
		return err
	}
	declaration.Allow = running.Allow
	return outbox.Declare(cs.sys, name, declaration)
}

var errUnreadableJournal = errors.New("the journal of the entities isn't a persistence.ReadJournal, so no courier can read their messages: " +
	"let the type that wraps the store embed a persistence.Store")

// roleAndJournal returns the role and the journal of the named entity type, which may be that of
// sagas. A nil journal stands for the node's store.
func (cs *Components) roleAndJournal(name string) (string, persistence.Journal) {
	if sagas := cs.sagasOf(name); sagas != nil {
		return sagas.Role, sagas.Journal.(persistence.Journal)
	}
	return cs.types[name].role, cs.types[name].journal
}

func (cs *Components) journalOfSenders(own persistence.Journal) (persistence.Journal, persistence.ReadJournal, error) {
	if own == nil && cs.store == nil {
		return nil, nil, errNoStore
	}
	if own == nil {
		return cs.store, cs.store, nil
	}
	reader, ok := journals.UnwrapBreakers(own).(persistence.ReadJournal)
	if !ok {
		return nil, nil, errUnreadableJournal
	}
	return own, reader, nil
}

func (cs *Components) receiverNamed(name string) outbox.Receiver {
	if sagas := cs.sagasOf(name); sagas != nil {
		return sagas.Receiver
	}
	t := cs.types[name]
	return outbox.Receiver{Commands: t.commands, CheckID: func(id string) error {
		if t.entities.ShardOf(id) < 0 || persistence.CheckID(name+"/"+id) != nil {
			return fmt.Errorf("%w %.40q: it must have 1 to 170 bytes of UTF-8 without zero bytes, and a shard", sharding.ErrInvalidID, id)
		}
		return nil
	}}
}

// receiverAt returns the ref of the entity that a durable message is addressed to. It accepts every
// persistent type and saga type on the node, so that pending messages are still delivered after
// their outbox has been removed from the program.
func (cs *Components) receiverAt(to outbox.Address) (actor.PID, error) {
	t := cs.types[to.Type]
	if t == nil || !t.started || !t.persistent || t.isSaved {
		if sagas := cs.sagasOf(to.Type); sagas != nil {
			return sagas.Entity(to.ID), nil
		}
		return actor.PID{}, fmt.Errorf("the courier's node has started no persistent entities named %q: start them in setup, "+
			"or reject the messages if the type is retired", to.Type)
	}
	return t.entity(to.ID), nil
}
