package mistakes

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Each use of ctx.Tell in this file has a twin with actor.Tell, which must get the same report.

type (
	Audit interface{ actor.Protocol[Audit] }
	// Signed has a method besides those of Protocol, whose presence the compiler doesn't check.
	Signed interface {
		actor.Protocol[Signed]
		signature()
	}

	Entry struct {
		actor.MessageOf[Audit]
		Lines   []string
		Context *actor.Context
	}
	Count struct {
		actor.MessageOf[Audit]
		actor.Returns[int]
		ReplyTo actor.Ref[Audit]
	}
	Unsigned struct{ actor.MessageOf[Signed] }
	Refusal  struct{ actor.MessageOf[any] }
)

func (Refusal) Error() string { return "refused" }

func noteByMethod(ctx *actor.Context, to actor.Ref[Audit])   { ctx.Tell(to, Entry{}) }
func noteByFunction(ctx *actor.Context, to actor.Ref[Audit]) { actor.Tell(ctx, to, Entry{}) }

func tellsOffTurn(ctx *actor.Context, to actor.Ref[Audit]) {
	go ctx.Tell(to, Entry{})                     // want contextescape "another goroutine"
	go actor.Tell(ctx, to, Entry{})              // want contextescape "another goroutine"
	go actor.Tell[Audit](ctx, to, Entry{})       // want contextescape "another goroutine"
	go func() { ctx.Tell(to, Entry{}) }()        // want contextescape "another goroutine"
	go func() { actor.Tell(ctx, to, Entry{}) }() // want contextescape "another goroutine"
	go noteByMethod(ctx, to)                     // want contextescape "another goroutine"
	go noteByFunction(ctx, to)                   // want contextescape "another goroutine"
	actor.Go(ctx, func(context.Context) (int, error) {
		ctx.Tell(to, Entry{}) // want contextescape "another goroutine"
		return 0, nil
	}, func(int, error) { ctx.Tell(to, Entry{}) })
	actor.Go(ctx, func(context.Context) (int, error) {
		actor.Tell(ctx, to, Entry{}) // want contextescape "another goroutine"
		return 0, nil
	}, func(int, error) { actor.Tell(ctx, to, Entry{}) })
}

func tellsWrongMessages(ctx *actor.Context, to actor.Ref[Audit], signed actor.Ref[Signed]) {
	ctx.Tell(to, Entry{Context: ctx})        // want contextescape "sent in a message"
	actor.Tell(ctx, to, Entry{Context: ctx}) // want contextescape "sent in a message"
	ctx.Tell(to, &Entry{})                   // want pointermessage "send the value"
	actor.Tell(ctx, to, &Entry{})            // want pointermessage "send the value"
	actor.Tell[Audit](ctx, to, &Entry{})     // want pointermessage "send the value"
	ctx.Tell(signed, Unsigned{})             // want wrongprotocol "Unsigned is not in the protocol"
	actor.Tell(ctx, signed, Unsigned{})      // want wrongprotocol "Unsigned is not in the protocol"
	ctx.Tell(ctx.Sender(), Refusal{})        // want replyerror "an error is sent as the answer"
	actor.Tell(ctx, ctx.Sender(), Refusal{}) // want replyerror "an error is sent as the answer"
}

func tellsAndChanges(ctx *actor.Context, to actor.Ref[Audit], first, second []string) {
	ctx.Tell(to, Entry{Lines: first})
	first[0] = "" // want sentmessage "changes the message"
	actor.Tell(ctx, to, Entry{Lines: second})
	second[0] = "" // want sentmessage "changes the message"
}

type keepingTeller struct {
	forMethod, forFunction *actor.Context
	to                     actor.Ref[Audit]
	lines                  []string
}

func (k *keepingTeller) Receive(ctx *actor.Context, _ Entry) {
	k.forMethod = ctx   // want contextescape "kept in k.forMethod"
	k.forFunction = ctx // want contextescape "kept in k.forFunction"
	k.lines[0] = ""
}

func (k *keepingTeller) Flush() {
	k.forMethod.Tell(k.to, Entry{})
	actor.Tell(k.forFunction, k.to, Entry{})
}

func (k *keepingTeller) Share(ctx *actor.Context) {
	ctx.Tell(k.to, Entry{Lines: k.lines})        // want sentmessage "changes it later"
	actor.Tell(ctx, k.to, Entry{Lines: k.lines}) // want sentmessage "changes it later"
	ctx.Tell(actor.Self[Audit](ctx), Entry{Lines: k.lines})
	actor.Tell(ctx, actor.Self[Audit](ctx), Entry{Lines: k.lines})
}

type silentTeller struct {
	to   actor.Ref[Audit]
	mode int
}

func (s *silentTeller) Receive(ctx *actor.Context, m Count) {
	switch s.mode {
	case 0:
		ctx.Tell(s.to, Entry{})
		return // want noreply "the Count gets no answer"
	case 1:
		actor.Tell(ctx, s.to, Entry{})
		return // want noreply "the Count gets no answer"
	case 2:
		actor.Tell[Audit](ctx, s.to, Entry{})
		return // want noreply "the Count gets no answer"
	case 3:
		noteByMethod(ctx, s.to)
		return // want noreply "the Count gets no answer"
	case 4:
		noteByFunction(ctx, s.to)
		return // want noreply "the Count gets no answer"
	case 5:
		ctx.Tell(ctx.Self(), Entry{})
		return // want noreply "the Count gets no answer"
	case 6:
		actor.Tell(ctx, actor.Self[Audit](ctx), Entry{})
		return // want noreply "the Count gets no answer"

	// The remaining tells may answer the request, or let another actor answer it.
	case 7:
		ctx.Tell(s.to, m)
	case 8:
		actor.Tell(ctx, s.to, m)
	case 9:
		ctx.Tell(m.ReplyTo, Entry{})
	case 10:
		actor.Tell(ctx, m.ReplyTo, Entry{})
	case 11:
		ctx.Tell(ctx.Sender(), Entry{})
	default:
		actor.Tell(ctx, actor.Narrow[Audit](ctx.Sender()), Entry{})
	}
}

// A tell before the type switch doesn't answer the request either.
func tellsBeforeDispatch(to actor.Ref[Audit]) (byMethod, byFunction actor.Actor) {
	byMethod = actor.Func(func(ctx *actor.Context) {
		ctx.Tell(to, Entry{})
		switch ctx.Message().(type) {
		case Count:
			return // want noreply "the Count gets no answer"
		}
	})
	byFunction = actor.Func(func(ctx *actor.Context) {
		actor.Tell(ctx, to, Entry{})
		switch ctx.Message().(type) {
		case Count:
			return // want noreply "the Count gets no answer"
		}
	})
	return byMethod, byFunction
}

type tellingBehaviour struct {
	persistence.Effects[int, string]
	ctx *actor.Context
	to  actor.Ref[Audit]
}

func (b tellingBehaviour) Decide(int, Entry) persistence.Effect[int, string] { return b.None() }

func (b tellingBehaviour) Evolve(state int, _ string) int {
	b.ctx.Tell(b.to, Entry{})        // want evolvepure "Evolve calls b.ctx.Tell"
	actor.Tell(b.ctx, b.to, Entry{}) // want evolvepure "Evolve calls actor.Tell"
	return state
}
