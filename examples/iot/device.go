package main

import "github.com/troupe-go/troupe/actor"

// DeviceMessage is the type of the messages that a device accepts.
type DeviceMessage interface{ actor.Protocol[DeviceMessage] }

// Record passes a measured temperature to a device, which keeps it and replies with Recorded.
type Record struct {
	actor.MessageOf[DeviceMessage]
	actor.Returns[Recorded]
	Celsius float64
}

// Recorded confirms that a device has recorded a temperature.
type Recorded struct{}

// Read asks a device for its last temperature.
type Read struct {
	actor.MessageOf[DeviceMessage]
	actor.Returns[Reading]
}

// Reading is the last temperature of a device. Known is false if none has been recorded.
type Reading struct {
	Device  string
	Celsius float64
	Known   bool
}

// Device keeps the last temperature of one sensor.
type Device struct {
	id   string
	last Reading
}

// NewDevice returns a device that hasn't recorded a temperature yet.
func NewDevice(id string) actor.Receiver[DeviceMessage] {
	return &Device{id: id, last: Reading{Device: id}}
}

// Receive handles one message.
func (d *Device) Receive(ctx *actor.Context, msg DeviceMessage) {
	switch m := msg.(type) {
	case Record:
		d.last = Reading{Device: d.id, Celsius: m.Celsius, Known: true}
		actor.Reply(ctx, m, Recorded{})
	case Read:
		actor.Reply(ctx, m, d.last)
	}
}
