package persistence

// Beginner is the former form of [Initializer]. If a behaviour has both methods, InitialState
// is called.
//
// Deprecated: Rename the method Begin to InitialState.
type Beginner[S any] interface {
	// Begin returns the state before the first event.
	Begin() S
}

// Reply returns e with an answer to the command, which is sent after the events are stored.
//
// Deprecated: Use the function [Reply], with which the compiler checks the type of the answer.
func (e Effect[S, E]) Reply(msg any) Effect[S, E] {
	e.plan.add(fixedReply, msg, nil)
	return e
}

// ReplyWith is Reply with the result of f for the new state. f must be pure.
//
// Deprecated: Use the function [ReplyWith], with which the compiler checks the type of the
// answer.
func (e Effect[S, E]) ReplyWith(f func(state S) any) Effect[S, E] {
	e.plan.add(computedReply, func(state S, _ Position) any { return f(state) }, nil)
	return e
}

// Reply answers the command and stores nothing.
//
// Deprecated: Use the function [Reply] with [Effects.None].
func (Effects[S, E]) Reply(msg any) Effect[S, E] { return Effect[S, E]{}.Reply(msg) }
