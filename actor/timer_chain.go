package actor

import "reflect"

// timerChainMax ends a loop whose timers all differ, such as timers with a counter in their keys.
const timerChainMax = 8

// timerChain lists the single timers that have passed on a trace or metadata, each set from the tick of the previous timer.
// A chain is immutable, and nil is empty.
type timerChain struct {
	identity any
	previous *timerChain
}

// timerIdentity returns a comparable value that is equal for a timer that is set again.
func timerIdentity(key, msg any) any {
	switch {
	case key != nil:
		return key
	case reflect.ValueOf(msg).Kind() == reflect.String:
		return msg
	}
	return reflect.TypeOf(msg)
}

// extend returns the chain with a further timer, or nil if that timer closes a loop.
func (c *timerChain) extend(identity any) *timerChain {
	length := 0
	for link := c; link != nil; link = link.previous {
		length++
		if link.identity == identity || length == timerChainMax {
			return nil
		}
	}
	return &timerChain{identity: identity, previous: c}
}
