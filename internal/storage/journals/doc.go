// Package journals supports the components that use the application's journal for their own
// purposes, such as sagas, couriers and remembered entities. Package persistence imports it, so it
// takes the types of persistence as type parameters.
//
// The package names the events that these components store, so that readers of all events can omit
// them; see [IsSystemEvent]. A component that stores a new type of event adds the name here.
// [FittingPrefix] splits a large append for journals that limit the size of a write, and
// [UnwrapBreakers] finds the journal behind circuit breakers.
//
// [Record] is the stored format of an entity's bookkeeping. Package persistence writes it, and a
// courier reads it if a receiver's type no longer exists, so that the entity can't be asked. An
// [Origin] in a record identifies the producer or the reminder that has made a command's id.
//
// [WritePreparer] lets a component store a record of its own before an entity stores events.
//
// [DeclaresKey] and [IsIDField] define the keys of the structs in a durable state.
package journals

// The files are independent of each other, and the package has no state. Start reading with
// systemevent.go and record.go.
