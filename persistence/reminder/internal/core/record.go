package core

import "time"

// Key identifies a reminder among those of its kind.
type Key struct {
	// Entity is the id of the entity that receives the reminder.
	Entity string
	// Name is the name of the reminder among those of the entity.
	Name string
}

// Occurrence is one time at which a reminder is due.
type Occurrence struct {
	// Due is the time for which the occurrence was scheduled. Retries don't change it.
	Due time.Time
	// At is the time of the next delivery attempt: Due, or later if deliveries have failed. A store
	// must preserve its nanoseconds, which record whether the delivery has begun.
	At time.Time
	// Tries is how many deliveries of this occurrence have failed.
	Tries int
}

// Record is a reminder as it is stored.
type Record struct {
	Key
	// Revision identifies this version of the reminder. It changes when the reminder is replaced.
	Revision string
	// Every is the time between two occurrences; 0 if there is only one.
	Every time.Duration
	// Type and Payload are the encoded value of the reminder. Both are empty if it has
	// none.
	Type    string
	Payload []byte
	Occurrence
}

// Change is a conditional update of a reminder, such as the outcome of a delivery. It applies only
// if the stored record has the same Key, Revision and Due.
type Change struct {
	Key
	Revision string
	Due      time.Time
	// Next replaces the record's current occurrence. If it is the zero Occurrence, the reminder is
	// finished and its record is removed.
	Next Occurrence
}
