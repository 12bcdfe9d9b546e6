package actor

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// Identify asks an actor for its ref. The runtime answers with an [ActorIdentity]; the actor
// doesn't see the message. If the actor doesn't exist, the ask fails, but no dead letter is
// recorded.
type Identify struct {
	// ID is copied to the answer.
	ID uint64
}

// ActorIdentity answers an [Identify].
type ActorIdentity struct {
	// ID is the ID of the Identify.
	ID uint64
	// Ref is the actor that answers, or the zero PID if a selection matches no actor.
	Ref PID
}

func (c *cell) identify(env envelope) {
	m := env.msg.(Identify)
	c.ctx.send(PID{p: env.from}, ActorIdentity{ID: m.ID, Ref: PID{p: &c.process}}, &c.process)
}

// Selection addresses all actors whose paths match a pattern at the moment that a message is sent.
// The elements of the pattern may contain the wildcards * (any characters) and ? (any single
// character). [Selection.PID] returns a ref for tells and asks. A Selection is safe for concurrent
// use. Two selections are equal with == if they have the same pattern and system.
type Selection struct {
	sys     *System
	addr    string // address of the node to search; empty for this system
	pattern string // absolute path pattern, without . and .. elements
}

// Select returns the selection for an absolute path such as "/user/shop-*/till", or
// "troupe://system@host:port/user/…" for actors on another node. It fails for a path that
// no actor can have ([ErrBadName]) and for an address that no node can have
// ([ErrBadAddress]).
func (s *System) Select(pattern string) (Selection, error) { return s.selection("/", pattern) }

// Select returns the selection for a path. Unless the path begins with /, it is relative
// to the actor's own: "child", "../sibling", "../*".
func (c *Context) Select(pattern string) (Selection, error) {
	return c.cell.sys.selection(c.cell.path(), pattern)
}

func (s *System) selection(base, pattern string) (Selection, error) {
	bad := func(why string) (Selection, error) {
		return Selection{}, fmt.Errorf("select %.100q: %w: %s", pattern, ErrBadName, why)
	}
	sel, elements := Selection{sys: s}, pattern
	if rest, remote := strings.CutPrefix(pattern, "troupe://"); remote {
		authority, tail, ok := strings.Cut(rest, "/")
		if !ok {
			return bad("there is no path after the address")
		}
		name, addr, _ := strings.Cut(authority, "@")
		if err := checkSystemName(name); err != nil {
			return Selection{}, fmt.Errorf("select %.100q: %w", pattern, err)
		}
		if addr != s.Addr() {
			if err := checkAddr(addr); err != nil {
				return Selection{}, fmt.Errorf("select %.100q: %w", pattern, err)
			}
			sel.addr = addr
		} else if name != s.name {
			return bad("that is another system's address")
		}
		elements = "/" + tail
	}
	switch {
	case elements == "":
		return bad("it is empty")
	case len(elements) > maxSelection:
		return bad("it is too long")
	case elements[0] != '/':
		elements = base + "/" + elements
	}
	elements, _, _ = strings.Cut(elements, "#") // a selection ignores the actor's id
	for e := range strings.SplitSeq(elements, "/") {
		if err := checkPattern(e); err != nil {
			return Selection{}, fmt.Errorf("select %.100q: %w", pattern, err)
		}
	}
	sel.pattern = path.Clean(elements)
	return sel, nil
}

// checkPattern returns an error if no actor can match an element of a selection.
func checkPattern(element string) error {
	switch plain := strings.Trim(element, "*?"); plain {
	case "", ".", "..": // wildcards only, an empty element, or a relative one
		return nil
	}
	return checkElement(strings.TrimPrefix(strings.NewReplacer("*", "a", "?", "a").Replace(element), "$"))
}

// String returns the pattern in the form that [System.Select] takes.
func (s Selection) String() string {
	if s.sys == nil {
		return PID{}.String()
	}
	return Location{System: s.sys.name, Addr: s.addr, Path: s.pattern}.String()
}

// PID returns a virtual ref to the selection. Messages to it go to every match, with
// their sender; without a match they become dead letters. The ref can't be watched and
// has no meaning on another node; send [Selection.String] there.
//
// If a match in this system refuses a message, [Ref.TryTell] and [Ref.Offer] return the first such
// error. The other matches still receive the message, so sending it again duplicates it for them.
func (s Selection) PID() PID {
	t := newVirtualTarget(s.pattern)
	t.bind(s.sys, s, selectionRef(s))
	return PID{p: &t.process}
}

// Tell sends msg to every match, without a sender. Like [Ref.Tell], it waits for a full connection.
func (s Selection) Tell(msg any) {
	// A failed delivery is already a dead letter.
	if retry, _ := selectionRef(s).Send(refEnvelope{Msg: msg, MayBlock: true}); retry != nil {
		s.PID().Tell(msg)
	}
}

// Deliver implements [Handler].
func (s Selection) Deliver(msg any, from PID) error { return s.DeliverTraced(msg, from, "") }

// DeliverTraced is Deliver for a message with a trace.
func (s Selection) DeliverTraced(msg any, from PID, t Trace) error {
	_, err := selectionRef(s).Send(refEnvelope{Msg: WithTrace(msg, t), From: from})
	return err
}

// selectionRef implements the virtual ref that [Selection.PID] returns.
type selectionRef Selection

func (s selectionRef) Send(e refEnvelope) (retry *Latch, err error) {
	if s.addr == "" {
		return s.sys.deliverSelected(s.pattern, e)
	}
	msg, carried := wire.Split(e.Msg)
	e.Msg = carried.On(selected{pattern: s.pattern, msg: msg})
	return pass(s.guardian().p.t, e)
}

// guardian returns the actor that evaluates the selection on its node.
func (s selectionRef) guardian() PID { return s.sys.RefAt(s.addr, "/user") }

func (selectionRef) Traits() refTraits { return refTraits{Isolated: true} }

func (s selectionRef) Explain(any) refExplanation { return refExplanation{Hops: []PID{s.guardian()}} }

// Matches returns the actors of this system that match now: parents before children, and
// siblings in the order in which they were spawned. It returns none for another node.
func (s Selection) Matches() []PID {
	if s.addr != "" {
		return nil
	}
	var pids []PID
	for _, c := range s.sys.matching(s.pattern) {
		pids = append(pids, PID{p: &c.process})
	}
	return pids
}

// Resolve sends an [Identify] to the selection and returns the first actor that answers.
// It blocks like [Ask]. If no actor matches, it returns [ErrNoRecipient].
func (s Selection) Resolve(ctx context.Context) (PID, error) {
	id, err := AskAs[ActorIdentity](ctx, s.PID(), any(Identify{}))
	if err != nil {
		return PID{}, fmt.Errorf("resolve %v: %w", s, err)
	}
	if id.Ref.IsZero() {
		return PID{}, fmt.Errorf("resolve %v: %w", s, ErrNoRecipient)
	}
	return id.Ref, nil
}

// selected wraps a message for a selection on another node. That node's /user actor delivers it to
// the actors that match the pattern.
type selected struct {
	pattern string
	msg     any
}

// deliverSelected sends e to the actors of this system that match pattern. If some of them refuse
// the message, the others still receive it. Only a program that checks the result gets the first
// refusal. A router or a Handler could take it to mean that nobody has received the message.
func (s *System) deliverSelected(pattern string, e refEnvelope) (retry *Latch, err error) {
	cells := s.matching(pattern)
	if len(cells) == 0 && !strings.ContainsAny(pattern, "*?") {
		switch p := s.local(pattern, 0); p.t.(type) {
		case *deadTarget, *cell: // a cell found here is just stopping
		default: // a reply, an adapter or a virtual ref
			return pass(p.t, e)
		}
	}
	for _, c := range cells {
		_, refusal := pass(c, e) // a mailbox never asks its sender to retry
		if e.Checked {
			err = cmp.Or(err, refusal)
		}
	}
	if len(cells) > 0 {
		return nil, err
	}
	if i, ok := e.Plain().(Identify); ok {
		return nil, e.From.TryTell(ActorIdentity{ID: i.ID})
	}
	s.drop(s.RefAt("", pattern), e.Plain(), e.From, DropStopped)
	return nil, ErrStopped
}

func (s *System) matching(pattern string) []*cell {
	level := []*cell{s.root}
	for element := range strings.SplitSeq(strings.Trim(pattern, "/"), "/") {
		var next []*cell
		for _, c := range level {
			next = c.matchingChildren(next, element)
		}
		level = next
	}
	return slices.DeleteFunc(level, func(c *cell) bool { return c.mailbox.isClosed() })
}

func (c *cell) matchingChildren(found []*cell, element string) []*cell {
	if !strings.ContainsAny(element, "*?") {
		if child := c.children().get(element); child != nil {
			found = append(found, child)
		}
		return found
	}
	for _, child := range c.children().all() {
		if ok, _ := path.Match(element, child.label()); ok {
			found = append(found, child)
		}
	}
	return found
}

// guardianActor is the actor at /user, and the one at /system.
type guardianActor struct{}

func (guardianActor) Receive(ctx *Context) {
	if m, ok := ctx.Message().(selected); ok {
		ctx.cell.releaseRequest()
		_, _ = ctx.cell.sys.deliverSelected(m.pattern, refEnvelope{Msg: ctx.cell.currentCarried().On(m.msg), From: ctx.peekSender()})
		return
	}
	ctx.cell.sys.unhandled(ctx)
}
