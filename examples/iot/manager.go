package main

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
)

// Managers is the service key under which the manager is registered.
const Managers receptionist.ServiceKey[ManagerMessage] = "device-managers"

// ManagerMessage is the type of the messages that the manager accepts.
type ManagerMessage interface{ isManagerMessage() }

// Groups asks for the ids of the groups, sorted.
type Groups struct{ actor.Returns[[]string] }

// GroupOf asks for the ref of a group. The reply is the zero ref if the group doesn't exist.
type GroupOf struct {
	actor.Returns[actor.Ref[GroupMessage]]
	Group string
}

// groupEnded tells the manager that a group has stopped.
type groupEnded struct{ id string }

func (Track) isManagerMessage()      {}
func (Groups) isManagerMessage()     {}
func (GroupOf) isManagerMessage()    {}
func (groupEnded) isManagerMessage() {}

// Manager is the parent of all groups. It forwards each Track request to the device's group.
type Manager struct {
	groups map[string]actor.Ref[GroupMessage]
	make   func(id string) actor.Receiver[DeviceMessage]
}

// NewManager returns a manager without groups. Its groups will use newDevice to create their
// devices.
func NewManager(newDevice func(id string) actor.Receiver[DeviceMessage]) actor.Receiver[ManagerMessage] {
	return &Manager{groups: map[string]actor.Ref[GroupMessage]{}, make: newDevice}
}

// Receive handles one message.
func (m *Manager) Receive(ctx *actor.Context, msg ManagerMessage) {
	switch msg := msg.(type) {
	case Track:
		m.track(ctx, msg)
	case Groups:
		actor.Reply(ctx, msg, slices.Sorted(maps.Keys(m.groups)))
	case GroupOf:
		actor.Reply(ctx, msg, m.groups[msg.Group])
	case groupEnded:
		delete(m.groups, msg.id)
	}
}

// StartManager spawns the manager and registers it under [Managers]. The registration is removed
// when the manager stops.
func StartManager(sys *actor.System, newDevice func(id string) actor.Receiver[DeviceMessage]) error {
	manager, err := actor.SpawnTyped(sys, "devices", func() actor.Receiver[ManagerMessage] { return NewManager(newDevice) })
	if err != nil {
		return err
	}
	return Managers.Register(sys, manager)
}

var errNoManager = errors.New("no manager is registered")

// FindManager returns the manager of a system.
func FindManager(ctx context.Context, sys *actor.System) (actor.Ref[ManagerMessage], error) {
	found, err := Managers.Find(ctx, sys)
	if err != nil {
		return actor.Ref[ManagerMessage]{}, err
	}
	if len(found.Refs) == 0 {
		return actor.Ref[ManagerMessage]{}, errNoManager
	}
	return found.Refs[0], nil
}

// track forwards msg to its group, which it starts if necessary. Forwarding preserves the sender,
// so the group replies directly to the original asker.
func (m *Manager) track(ctx *actor.Context, msg Track) {
	group, known := m.groups[msg.Group]
	if !known {
		var err error
		group, err = actor.SpawnTyped(ctx, msg.Group, func() actor.Receiver[GroupMessage] { return NewGroup(msg.Group, m.make) })
		if err != nil {
			actor.ReplyError(ctx, msg, err)
			return
		}
		ctx.WatchWith(group, groupEnded{msg.Group})
		m.groups[msg.Group] = group
	}
	ctx.Forward(group)
}
