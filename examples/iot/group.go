package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// GroupMessage is the type of the messages that a group of devices accepts.
type GroupMessage interface{ isGroupMessage() }

// Track asks a group for the ref of a device, and starts the device if it isn't running. The
// manager also accepts Track, and forwards it to the group.
type Track struct {
	actor.Returns[actor.Ref[DeviceMessage]]
	Group, Device string
}

// Devices asks for the ids of the devices, sorted.
type Devices struct{ actor.Returns[[]string] }

// Temperatures asks a group for the temperatures of all its devices. The reply is sent once every
// device has answered or stopped, or after the timeout Within.
type Temperatures struct {
	actor.Returns[map[string]Answer]
	Within time.Duration
}

// deviceEnded tells a group that one of its devices has stopped.
type deviceEnded struct{ id string }

func (Track) isGroupMessage()        {}
func (Devices) isGroupMessage()      {}
func (Temperatures) isGroupMessage() {}
func (deviceEnded) isGroupMessage()  {}

// Group is the parent actor of the devices in one place, such as a cellar.
type Group struct {
	id      string
	devices map[string]actor.Ref[DeviceMessage]
	make    func(id string) actor.Receiver[DeviceMessage]
}

// NewGroup returns an empty group that uses newDevice to create its devices.
func NewGroup(id string, newDevice func(id string) actor.Receiver[DeviceMessage]) actor.Receiver[GroupMessage] {
	return &Group{id: id, devices: map[string]actor.Ref[DeviceMessage]{}, make: newDevice}
}

// Receive handles one message.
func (g *Group) Receive(ctx *actor.Context, msg GroupMessage) {
	switch m := msg.(type) {
	case Track:
		g.track(ctx, m)
	case Devices:
		actor.Reply(ctx, m, slices.Sorted(maps.Keys(g.devices)))
	case Temperatures:
		g.query(ctx, m)
	case deviceEnded:
		delete(g.devices, m.id)
	}
}

func (g *Group) track(ctx *actor.Context, m Track) {
	if m.Group != g.id {
		actor.ReplyError(ctx, m, fmt.Errorf("device %q belongs to group %q, not to %q", m.Device, m.Group, g.id))
		return
	}
	device, known := g.devices[m.Device]
	if !known {
		var err error
		device, err = actor.SpawnTyped(ctx, m.Device, func() actor.Receiver[DeviceMessage] { return g.make(m.Device) })
		if err != nil {
			actor.ReplyError(ctx, m, err)
			return
		}
		ctx.WatchWith(device, deviceEnded{m.Device})
		g.devices[m.Device] = device
	}
	actor.Reply(ctx, m, device)
}

// query spawns a child actor that collects the temperatures and replies, so that the group can
// handle other messages meanwhile.
func (g *Group) query(ctx *actor.Context, m Temperatures) {
	devices, asker := maps.Clone(g.devices), ctx.Sender()
	_, err := actor.SpawnTyped(ctx, "", func() actor.Receiver[queryMessage] {
		return newQuery(devices, asker, m.Within)
	})
	if err != nil {
		actor.ReplyError(ctx, m, err)
	}
}
