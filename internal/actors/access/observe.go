package access

import (
	"reflect"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// The generic types of package handle that monitor a system, instantiated with the types of package
// actor.
type (
	Observer = handle.Observer[actor.PID, actor.Actor, actor.Supervise, actor.Timer, Activity]
	Sending  = handle.Sending[actor.PID]
	Activity = handle.Activity[actor.PID, actor.Schedule, actor.DropReason]
)

// Observe returns a copy of cfg whose systems report to observers, after the observers that cfg
// already has. Nil observers are ignored.
func Observe(cfg actor.Config, observers ...*Observer) actor.Config {
	Direct.SetObserver(&cfg, combine(append([]*Observer{Direct.ObserverOf(&cfg)}, observers...)...))
	return cfg
}

// combine merges several observers into one. Messages pass through each Send,
// and factories through each Spawn, in the order of the arguments. Nil observers are
// ignored.
func combine(observers ...*Observer) *Observer {
	observers = slices.DeleteFunc(slices.Clone(observers), func(o *Observer) bool { return o == nil })
	switch len(observers) {
	case 0:
		return nil
	case 1:
		return observers[0]
	}
	return &Observer{
		Unsendable:   combineUnsendable(observers),
		Tick:         combineTick(observers),
		CheckContext: slices.ContainsFunc(observers, func(o *Observer) bool { return o.CheckContext }),
		Spawn: func(parent, child actor.PID, s actor.Supervise, factory func() actor.Actor) func() actor.Actor {
			for _, o := range observers {
				if o.Spawn != nil {
					factory = o.Spawn(parent, child, s, factory)
				}
			}
			return factory
		},
		Send: func(s Sending) (any, error) {
			for _, o := range observers {
				if o.Send == nil {
					continue
				}
				msg, err := o.Send(s)
				if err != nil {
					return nil, err
				}
				s.Message = msg
			}
			return s.Message, nil
		},
		Activity: func(a Activity) {
			for _, o := range observers {
				if o.Activity != nil {
					o.Activity(a)
				}
			}
		},
	}
}

// combineTick returns an Observer.Tick function that offers each timer tick to the observers in
// order, until one of them schedules it and returns a Timer.
func combineTick(observers []*Observer) func(any, time.Duration, func()) actor.Timer {
	return func(msg any, d time.Duration, f func()) actor.Timer {
		for _, o := range observers {
			if o.Tick == nil {
				continue
			}
			if timer := o.Tick(msg, d, f); timer != nil {
				return timer
			}
		}
		return nil
	}
}

// combineUnsendable returns an Observer.Unsendable function that calls those of all observers. If
// no observer has one, it returns nil, so that the system doesn't check message types at all.
func combineUnsendable(observers []*Observer) func(reflect.Type, error) {
	observers = slices.DeleteFunc(slices.Clone(observers), func(o *Observer) bool { return o.Unsendable == nil })
	if len(observers) == 0 {
		return nil
	}
	return func(typ reflect.Type, err error) {
		for _, o := range observers {
			o.Unsendable(typ, err)
		}
	}
}
