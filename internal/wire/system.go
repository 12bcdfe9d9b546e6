package wire

// The kinds of system messages, which the runtime itself sends between actors on different nodes.
const (
	// SystemWatch asks for the sender to be notified when the receiver stops.
	SystemWatch byte = 1
	// SystemUnwatch cancels the sender's watch of the receiver.
	SystemUnwatch byte = 2
	// SystemTerminated tells a watcher that the sender, which it watches, has stopped.
	SystemTerminated byte = 3
	// SystemStop asks the receiver to stop.
	SystemStop byte = 4
)
