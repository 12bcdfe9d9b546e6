package main

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Answer is the result of a temperature query for one device.
type Answer struct {
	Outcome Outcome
	Celsius float64 // temperature; valid only if Outcome is Measured
}

// Outcome indicates whether a queried device reported a temperature, and if not, why.
type Outcome string

// The possible outcomes of querying a device.
const (
	Measured Outcome = "measured"  // the device reported a temperature
	NoneYet  Outcome = "none yet"  // the device hasn't recorded a temperature yet
	Gone     Outcome = "gone"      // the device stopped before it answered
	TimedOut Outcome = "no answer" // the device did not answer in time
)

// queryMessage is the type of the messages that a query actor accepts, such as a device's Reading.
type queryMessage interface{ isQueryMessage() }

// gone tells a query that a device has stopped.
type gone struct{ id string }

// timeIsUp notifies a query that its timeout has expired.
type timeIsUp struct{}

func (Reading) isQueryMessage()  {}
func (gone) isQueryMessage()     {}
func (timeIsUp) isQueryMessage() {}

// query is a short-lived actor that asks a group's devices for their temperatures, sends the
// results to the asker, and stops.
type query struct {
	devices map[string]actor.Ref[DeviceMessage]
	asker   actor.PID
	within  time.Duration
	answers map[string]Answer
}

func newQuery(devices map[string]actor.Ref[DeviceMessage], asker actor.PID, within time.Duration) *query {
	return &query{devices: devices, asker: asker, within: within, answers: map[string]Answer{}}
}

// PreStart watches every device, asks it for its temperature, and starts the timeout.
func (q *query) PreStart(ctx *actor.Context) error {
	for _, id := range slices.Sorted(maps.Keys(q.devices)) {
		ctx.WatchWith(q.devices[id], gone{id})
		actor.Tell(ctx, q.devices[id], Read{}) // the answer comes back as a Reading
	}
	ctx.After(q.within, timeIsUp{})
	q.finishWhenDone(ctx)
	return nil
}

// Receive records a device's answer, or the reason why there is none.
func (q *query) Receive(ctx *actor.Context, msg queryMessage) {
	switch m := msg.(type) {
	case Reading:
		a := Answer{Outcome: NoneYet}
		if m.Known {
			a = Answer{Outcome: Measured, Celsius: m.Celsius}
		}
		q.note(m.Device, a)
	case gone:
		q.note(m.id, Answer{Outcome: Gone})
	case timeIsUp:
		for id := range q.devices {
			q.note(id, Answer{Outcome: TimedOut})
		}
	}
	q.finishWhenDone(ctx)
}

// note records a as the result for device id, unless there already is one. A device that answers
// and then stops therefore keeps its answer.
func (q *query) note(id string, a Answer) {
	if _, known := q.answers[id]; !known {
		q.answers[id] = a
	}
}

func (q *query) finishWhenDone(ctx *actor.Context) {
	if len(q.answers) == len(q.devices) {
		ctx.Tell(q.asker, q.answers)
		ctx.Stop(ctx.Self())
	}
}
