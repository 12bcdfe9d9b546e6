// Package systemevent names the events that Troupe's components store for themselves in the
// application's journal, so that readers of all events can omit them. A component that stores a new
// type of event adds the name here.
//
// All names are part of the stored format.
package systemevent
