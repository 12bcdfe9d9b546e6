package core

import "time"

// Key identifies a reminder among those of its kind.
type Key struct {
	// Entity is the id of the entity that gets the reminder.
	Entity string
	// Name is the name of the reminder among those of the entity.
	Name string
}

// Occurrence is one time at which a reminder is due.
type Occurrence struct {
	// Due is when the entity wants to be reminded.
	Due time.Time
	// At is when the next delivery is tried: Due, or later if deliveries have failed. A store
	// must keep its nanoseconds, which record whether the delivery has begun.
	At time.Time
	// Tries is how many deliveries of this occurrence have failed.
	Tries int
}

// Record is a reminder as it is stored.
type Record struct {
	Key
	// Revision is different each time the reminder is set.
	Revision string
	// Every is the time between two occurrences; 0 if there is only one.
	Every time.Duration
	// Type and Payload are the encoded value of the reminder. Both are empty if it has
	// none.
	Type    string
	Payload []byte
	Occurrence
}

// Change is the outcome of a delivery. It applies to the reminder with this key only if the
// revision and the time at which it is due are the same.
type Change struct {
	Key
	Revision string
	Due      time.Time
	// Next takes the place of the occurrence. If it is the zero Occurrence, the reminder is
	// done and is removed.
	Next Occurrence
}
