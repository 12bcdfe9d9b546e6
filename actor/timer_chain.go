package actor

import "reflect"

// timerChainMax ends a loop whose timers all differ, such as timers with a counter in their messages.
const timerChainMax = 8

// timerChain lists the single timers that have passed on a trace or metadata, each set from the tick of the previous timer.
// A chain is immutable, and nil is empty.
type timerChain struct {
	key, msg any
	previous *timerChain
}

// isSetAgainBy reports whether a timer with a key and a message repeats the latest timer of the chain.
func (c *timerChain) isSetAgainBy(key, msg any) bool {
	if key != nil || c.key != nil {
		return key == c.key
	}
	return reflect.TypeOf(msg) == reflect.TypeOf(c.msg) && haveEqualScalars(reflect.ValueOf(msg), reflect.ValueOf(c.msg))
}

// haveEqualScalars compares the integers, strings and booleans in two values of one type. It follows no reference, because
// the actor may not own that memory.
func haveEqualScalars(a, b reflect.Value) bool {
	switch kind := a.Kind(); {
	case kind == reflect.Struct:
		for i := range a.NumField() {
			if !haveEqualScalars(a.Field(i), b.Field(i)) {
				return false
			}
		}
	case kind == reflect.String, kind == reflect.Bool, a.CanInt(), a.CanUint():
		return a.Equal(b)
	}
	return true
}

// extend returns the chain with a further timer, or nil if that timer closes a loop.
func (c *timerChain) extend(key, msg any) *timerChain {
	length := 0
	for link := c; link != nil; link = link.previous {
		length++
		if link.isSetAgainBy(key, msg) || length == timerChainMax {
			return nil
		}
	}
	return &timerChain{key: key, msg: msg, previous: c}
}
