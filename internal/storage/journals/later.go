package journals

// LaterStateAcceptor is implemented by Troupe's own behaviours whose functions for Effect.Then work
// with any later state too, and neither await, stash nor stop. Their commands can share an append,
// whereas a Then normally has to be the last.
type LaterStateAcceptor interface{ AcceptsLaterState(LaterState) }

// LaterState keeps an application's behaviour from implementing [LaterStateAcceptor] by accident.
type LaterState struct{}
