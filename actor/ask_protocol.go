package actor

import "context"

// MessageOf declares that the struct that embeds it belongs to the protocol M. It occupies no
// memory and adds nothing to the encoded message.
//
//	type Command interface{ actor.Protocol[Command] }
//
//	type Balance struct {
//		actor.MessageOf[Command]
//		actor.Returns[int]
//	}
type MessageOf[M any] struct{}

func (MessageOf[M]) messageOf(M) {}

// Protocol is implemented by the structs that embed [MessageOf] for M. An interface M that embeds
// only Protocol[M] has exactly those structs as its messages.
type Protocol[M any] interface{ messageOf(M) }

// RequestOf is a message of the protocol M whose answer is an R. Embed [MessageOf] and [Returns] to
// make one.
type RequestOf[M, R any] interface {
	Protocol[M]
	Request[R]
}

// Tell sends msg from a handler, like [Context.Tell], but the compiler checks that msg belongs to
// the ref's protocol. Use it inside a handler, and [Ref.Tell] everywhere else. It differs from
// Ref.Tell in these ways:
//
//   - It names the running actor as the sender, which therefore receives any reply.
//   - It belongs to the handler's turn. Like ctx itself, it must not be used on another goroutine,
//     or in the work of [Go].
//   - It passes on the [Trace] and the [Metadata] of the message being handled.
//   - It is faster, because it schedules the receiver on the worker that runs the handler.
//
// The order of messages, dead letters and waiting are the same as for Ref.Tell. If the ref is a
// [PID], or the message doesn't embed [MessageOf], use Context.Tell.
func Tell[M any](ctx *Context, to Ref[M], msg Protocol[M]) { ctx.Tell(PID(to), msg) }

// Call sends request and waits for the reply, like [Ask], but the compiler checks that request
// belongs to the ref's protocol. If M has methods besides those of [Protocol], their presence is
// checked at run time, as in Ask.
func Call[M, R any](ctx context.Context, to Ref[M], request RequestOf[M, R]) (R, error) {
	return Ask[M, R](ctx, to, request)
}

// CallThen asks without blocking the actor, like [AskThen], but the compiler checks that request
// belongs to the ref's protocol.
func CallThen[M, R any](ctx *Context, to Ref[M], request RequestOf[M, R], then func(R, error)) {
	AskThen[M, R](ctx, to, request, then)
}
