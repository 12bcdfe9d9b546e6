package main

import (
	"crypto/rand"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/persistence"
)

// change is the only command. Its answer is the number of changes so far.
type change struct{ actor.Returns[int] }

// state is the state of every contender. Its bytes are random, so that compression gains nothing.
type state struct {
	Bytes []byte
	// Changes comes last, so that a comparison with the previous state has to read all bytes.
	Changes int
}

// changed returns the next state. It shares its bytes with s, so the handler itself costs the same for
// every size.
func (s state) changed(size int) state {
	if s.Bytes == nil {
		s.Bytes = make([]byte, size)
		rand.Read(s.Bytes)
	}
	s.Changes++
	return s
}

// inMemory is the entity of all contenders but durable.
type inMemory struct {
	size  int
	state state
}

func (e *inMemory) WarmState() handoff.State { return handoff.Of(&e.state) }

func (e *inMemory) Receive(ctx *actor.Context, m change) {
	e.state = e.state.changed(e.size)
	actor.Reply(ctx, m, e.state.Changes)
}

// stored is the behaviour of the contender durable.
type stored struct {
	persistence.StateEffects[state]
	size int
}

func (b stored) Decide(s state, m change) persistence.Effect[state, state] {
	s = s.changed(b.size)
	return persistence.Reply(b.Persist(s), m, s.Changes)
}
