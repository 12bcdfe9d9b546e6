package journals

// WritePreparer is implemented by Troupe's own behaviours that must store something elsewhere before
// their entity appends events. Context is *actor.Context, which this package can't import.
type WritePreparer[Context any] interface {
	// PrepareWrite is called on the actor's turn, after Decide has returned an effect with events.
	// It must call proceed once: immediately, or in the callback of actor.Await. After an error, the
	// events aren't stored, and the actor fails.
	PrepareWrite(ctx Context, proceed func(Prepared))
}

// Prepared is the result of [WritePreparer.PrepareWrite]. As an internal type, it also keeps an
// application's behaviour from implementing that interface by accident.
type Prepared struct{ Err error }
