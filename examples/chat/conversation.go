package main

import (
	"context"
	"errors"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Command is a message to a conversation.
type Command interface{ actor.Protocol[Command] }

// The commands of clients. A turn is one prompt with its answer; turns are numbered from 1.
type (
	// Prompt begins a turn. The client chooses the next number, so a repeated Prompt has no further effect.
	Prompt struct {
		actor.MessageOf[Command]
		actor.Returns[bool]
		Turn int
		Text string
	}
	// Read returns the tokens of a turn after the first few, and waits if there are none yet.
	Read struct {
		actor.MessageOf[Command]
		actor.Returns[Part]
		Turn, After int
	}
	// Cancel ends a turn. The answer says whether the turn was still running.
	Cancel struct {
		actor.MessageOf[Command]
		actor.Returns[bool]
		Turn int
	}
)

// RequestTraits lets a conversation answer reads while it finishes a turn on a node that leaves.
func (Read) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: true} }

// The commands that a conversation's work sends to the conversation.
type (
	// Append stores the next token. The answer says whether the turn still runs.
	Append struct {
		actor.MessageOf[Command]
		actor.Returns[bool]
		Turn  int
		Token string
	}
	// End stores the outcome of a turn.
	End struct {
		actor.MessageOf[Command]
		Turn    int
		Outcome Outcome
	}
)

// Part is the answer to a Read.
type Part struct {
	Tokens  []string
	Outcome Outcome
}

// Outcome says how a turn has ended.
type Outcome string

// The outcomes.
const (
	Running   Outcome = ""
	Done      Outcome = "done"
	Cancelled Outcome = "cancelled"
	Failed    Outcome = "failed"
)

// Event is what a conversation stores. All events concern the latest turn.
type Event interface{ event() }

// The events.
type (
	// Prompted begins a turn.
	Prompted struct{ Text string }
	// Appended adds a token to the answer.
	Appended struct{ Token string }
	// Ended ends the turn.
	Ended struct{ Outcome Outcome }
)

func (Prompted) event() {}
func (Appended) event() {}
func (Ended) event()    {}

// State is the history of a conversation.
type State struct{ Turns []Turn }

// Turn is a prompt with its answer so far.
type Turn struct {
	Prompt  string
	Tokens  []string
	Outcome Outcome
}

// isRunning reports whether the turn with a number exists and hasn't ended.
func (s State) isRunning(number int) bool {
	return number > 0 && number == len(s.Turns) && s.Turns[number-1].Outcome == Running
}

// The errors of a conversation.
var (
	ErrNoSuchTurn = codec.NewError("chat.NoSuchTurn", "there is no such turn")
	ErrNotNext    = codec.NewError("chat.NotNext", "a prompt must have the next number, and the turn before must have ended")
)

// Conversation is the behaviour of one entity. The handle of its work belongs to this incarnation, and so isn't part of the state.
type Conversation struct {
	persistence.Effects[State, Event]
	model Model
	tools actor.Ref[CountWords]
	work  actor.Work
}

type effect = persistence.Effect[State, Event]

// Decide handles a command. A Read that has nothing to return waits in the stash until the next event.
func (c *Conversation) Decide(s State, command Command) effect {
	switch m := command.(type) {
	case Prompt:
		return c.prompt(s, m)
	case Read:
		return c.read(s, m)
	case Cancel:
		if !s.isRunning(m.Turn) {
			return persistence.Reply(c.None(), m, false)
		}
		stop := func(*actor.Context, State) { c.work.Cancel() }
		return persistence.Reply(c.Persist(Ended{Cancelled}).Then(stop), m, true).ThenUnstash()
	case Append:
		if !s.isRunning(m.Turn) {
			return persistence.Reply(c.None(), m, false)
		}
		return persistence.Reply(c.Persist(Appended{m.Token}), m, true).ThenUnstash()
	case End:
		if !s.isRunning(m.Turn) {
			return c.None()
		}
		return c.Persist(Ended{m.Outcome}).ThenUnstash()
	}
	return c.Unhandled()
}

func (c *Conversation) prompt(s State, m Prompt) effect {
	last := len(s.Turns)
	switch {
	case m.Turn > 0 && m.Turn <= last && s.Turns[m.Turn-1].Prompt == m.Text:
		return persistence.Reply(c.None(), m, true)
	case m.Turn != last+1 || s.isRunning(last):
		return c.Refuse(ErrNotNext)
	}
	return persistence.Reply(c.Persist(Prompted{m.Text}), m, true).Then(c.answer)
}

func (c *Conversation) read(s State, m Read) effect {
	if m.Turn < 1 || m.Turn > len(s.Turns) {
		return c.Refuse(ErrNoSuchTurn)
	}
	turn := s.Turns[m.Turn-1]
	tokens := turn.Tokens[min(max(m.After, 0), len(turn.Tokens)):]
	if len(tokens) == 0 && turn.Outcome == Running {
		return c.Stash()
	}
	return persistence.Reply(c.None(), m, Part{slices.Clone(tokens), turn.Outcome})
}

// Evolve applies an event.
func (*Conversation) Evolve(s State, event Event) State {
	last := len(s.Turns) - 1
	switch e := event.(type) {
	case Prompted:
		s.Turns = append(s.Turns, Turn{Prompt: e.Text})
	case Appended:
		s.Turns[last].Tokens = append(s.Turns[last].Tokens, e.Token)
	case Ended:
		s.Turns[last].Outcome = e.Outcome
	}
	return s
}

// Signal resumes a turn that a crash or a move has interrupted.
func (c *Conversation) Signal(ctx *actor.Context, s State, signal any) {
	if _, recovered := signal.(persistence.RecoveryCompleted); recovered && s.isRunning(len(s.Turns)) {
		c.answer(ctx, s)
	}
}

// answer lets the model continue the latest turn. The work outlives the request that has started it.
func (c *Conversation) answer(ctx *actor.Context, s State) {
	number, self := len(s.Turns), actor.Self[Command](ctx)
	turn := s.Turns[number-1]
	g := generation{c.model, c.tools, self, number, turn.Prompt, len(turn.Tokens)}
	run := func(work context.Context) (Outcome, error) { return Done, g.run(work) }
	c.work = actor.GoWith(ctx, actor.WorkOptions{}, run, func(outcome Outcome, err error) {
		if errors.Is(err, actor.ErrCancelled) {
			return // Cancel has stored the outcome
		}
		if err != nil {
			ctx.Slog().Warn("a turn has failed", "turn", number, "error", err)
			outcome = Failed
		}
		self.TellContext(ctx, End{Turn: number, Outcome: outcome})
	})
}
