package ddata

import (
	"errors"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

var errUnrelated = errors.New("the function returned a value that wasn't made from its argument, and the difference can't be merged; " +
	"change the argument and return the result, and call Remove to take elements out")

// rebase ensures that v, the result of a user's modify function, is a valid change of arg, the
// function's argument. Usually v was derived from arg, and there is nothing to do.
//
// If v was derived from something else, such as a zero value or an earlier read, its delta may
// reuse sequence numbers, and merges would ignore it. If the intent is clear, rebase reapplies the
// change to arg; otherwise it sets v.err.
func (v *untyped) rebase(arg *untyped, kind crdt.Kind) {
	sameKey := v.origin == arg.origin && v.me() == arg.me()
	if v.prior != arg.prior && kind != crdt.KindGrow && !as[crdt.Register](*v).IsSet() {
		arg.observe() // v may be meant to replace or clear a content that this node lacks
	}
	switch {
	case v.err != nil || sameKey && crdt.Same(v.base, arg.value):
	case kind == crdt.KindRegister:
		*v = arg.withRegister(as[crdt.Register](*v))
	case kind == crdt.KindGrow && (sameKey || v.delta != nil || includes(as[crdt.Grow](*v), as[crdt.Grow](*arg))):
		*v = arg.withElements(as[crdt.Grow](*v))
	case sameKey && crdt.Applies(v.change(), v.base, arg.value, v.me()):
		v.index = arg.index
	case kind == crdt.KindCounter && arg.value == nil:
		count := as[crdt.Counter](*v).Count()
		*v = *arg
		v.addCount(count)
	case kind == crdt.KindKeyed && as[crdt.Keyed](*arg).Len() == 0:
		*v = arg.withEntries(as[crdt.Keyed](*v))
	default:
		v.err = errUnrelated
	}
}

func includes(all, some crdt.Grow) bool {
	for element := range some.All() {
		if !all.Has(element) {
			return false
		}
	}
	return true
}

// withRegister returns the register v, changed to hold the content of r.
func (v untyped) withRegister(r crdt.Register) untyped {
	was := as[crdt.Register](v)
	next := was.Clear(v.after(was))
	if r.IsSet() {
		next = was.Set(v.me(), next.Time, r.Content)
	} else if v.value == nil {
		return v
	}
	return v.changed(next, next)
}

// withElements returns the grow-only set v with all elements of g added.
func (v untyped) withElements(g crdt.Grow) untyped {
	for element := range g.All() {
		if !as[crdt.Grow](v).Has(element) {
			v = v.changed(as[crdt.Grow](v).Add(element))
		}
	}
	return v
}

func (v *untyped) addCount(n int64) {
	if n != 0 {
		count, _ := v.value.(crdt.Counter)
		next, delta := count.Add(v.me(), n)
		v.apply(next, delta)
	}
}

// withEntries returns v, which must be an empty set or map, with all entries of k added as new
// changes by this node.
func (v untyped) withEntries(k crdt.Keyed) untyped {
	for key := range k.All() {
		value, _, _ := k.Get(key) // can't fail: all values are of the same kind
		switch was := value.(type) {
		case crdt.Counter:
			value, _ = crdt.Counter{}.Add(v.me(), was.Count())
		case crdt.Register:
			value = untyped{env: v.env, value: was}.withRegister(was).value
		}
		v = v.changed(as[crdt.Keyed](v).Put(v.me(), key, value))
	}
	return v
}
