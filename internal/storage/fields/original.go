package fields

import (
	"bytes"
	"errors"

	"github.com/troupe-go/troupe/codec"
)

// Original is the latest payload of a state that has unknown fields. It is immutable. A nil Original
// stands for a state without such fields, so that the usual state needs neither memory nor work.
type Original struct {
	index   *Index
	name    string
	payload []byte
	known   []byte // payload without its unknown fields; nil if that has to be computed
	// rewritten is set if this release has written payload. It then differs from known only by the unknown
	// fields, so parts of it can be reused.
	rewritten bool
}

// Original returns the Original of payload, or nil if payload has no unknown fields. name is its wire
// name. The caller must not modify payload afterwards.
func (x *Index) Original(reg *codec.Registry, name string, payload []byte) *Original {
	r := x.root(reg, name)
	if r == nil || !(search{index: x, reg: reg, root: r}).finds(r.layout, payload, "", nil) {
		return nil
	}
	return &Original{index: x, name: r.name, payload: payload} // name may be an alias
}

// Successor returns the Original of merged, the result of [Original.KeepOrDrop] for the payload next. The two
// must differ. It retains both, which makes the state's next change much cheaper.
func (o *Original) Successor(next, merged []byte) *Original {
	return &Original{index: o.index, name: o.name, payload: merged, known: next, rewritten: o.rewritten || !bytes.Equal(merged, o.payload)}
}

// KeepOrRefuse returns next, the state's next payload, with the unknown fields of o. It is for a caller
// that can refuse the change, and fails if it would lose a field; see [Index.KeepUnknown]. A state of
// another registered type starts without unknown fields.
//
// initial returns the payload of the first state, or nil. If next is that or the zero value, and an
// unknown field would outlast this reset, the error is [ErrReset]. If initial itself is nil, no change
// counts as a reset.
func (o *Original) KeepOrRefuse(s codec.Scope, name string, next []byte, sizeMax int, initial func() []byte) (merged []byte, dropped []Path, err error) {
	if o == nil || o.name != name {
		return next, nil, nil
	}
	merged, dropped, err = o.index.KeepUnknown(s, name, o.payload, next, sizeMax)
	if err == nil && initial != nil {
		err = o.index.CheckReset(s, name, next, merged, initial())
	}
	return merged, dropped, err
}

// KeepOrDrop is like [Original.KeepOrRefuse], for a change that has already happened. It drops the fields
// whose struct it can't recognise. It drops all fields if the state has returned to its zero value, has
// another type now, or would exceed sizeMax bytes with them. dropped lists the fields that have lost a
// value other than zero.
func (o *Original) KeepOrDrop(s codec.Scope, name string, next []byte, sizeMax int) (merged []byte, dropped []Path) {
	if o == nil {
		return next, nil
	}
	merged, dropped, err := o.keepRecognised(s, name, next)
	if err != nil || len(merged) > sizeMax {
		return next, o.index.withValues(s.Registry, o.name, o.payload)
	}
	return merged, dropped
}

var errOtherType = errors.New("the state has another type")

// keepRecognised implements [Original.KeepOrDrop]. It fails if no field can be kept.
func (o *Original) keepRecognised(s codec.Scope, name string, next []byte) (merged []byte, dropped []Path, err error) {
	if o.name != name {
		return nil, nil, errOtherType
	}
	known := o.known
	if known == nil {
		if _, known, err = recoded(s, name, o.payload); err != nil {
			return nil, nil, err
		}
	}
	// This must precede the check for a reset. A state whose known fields were already zero hasn't
	// returned to zero, and a message that only reads it must not drop anything.
	if bytes.Equal(known, next) {
		return o.payload, nil, nil
	}
	all := whole(o.payload, known, next)
	if o.rewritten {
		r := o.index.root(s.Registry, name)
		merged, dropped, err = o.merge(s, all.ofState(r.syntax, r.layout), known)
	}
	if !o.rewritten || err != nil {
		if merged, dropped, err = o.merge(s, all, known); err != nil {
			return nil, nil, err
		}
	}
	if o.index.CheckReset(s, name, next, merged, nil) != nil {
		return next, append(dropped, o.index.withValues(s.Registry, name, merged)...), nil
	}
	return merged, dropped, nil
}

var errTooShort = errors.New("the excerpt lacks structs that the matching needs")

// merge returns the next state with the unknown fields whose structs it recognises. e is an excerpt of the
// change, and known is o's whole payload without unknown fields.
func (o *Original) merge(s codec.Scope, e excerpt, known []byte) (merged []byte, dropped []Path, err error) {
	p := o.index.parserFor(s.Registry, o.name, e.stored)
	before, after := p.matched(e.stored, e.known, e.next)
	if after == nil {
		return e.restore(e.next), nil, nil
	}
	if len(e.known) < len(known) && !e.suffices(before, known) {
		return nil, nil, errTooShort
	}
	dropped, _ = handOver(before, after, false, nil)
	if p.owners.inMapKeys {
		dropped = append(dropped, inMapKeys(o.index.withValues(s.Registry, o.name, e.stored))...)
	}
	merged, _ = write(after)
	if merged, err = verified(s, o.name, merged, e.next); err != nil {
		return nil, nil, err
	}
	return e.restore(merged), dropped, nil
}
