package actor

// RequestTraits holds properties of a request that affect load shedding and failover. A request
// declares them with a method of the same name:
//
//	func (GetProgress) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: true} }
//
// The result may depend on the request's fields. The method must be pure, fast and safe for
// concurrent use, and may be called several times on any node. The zero value declares nothing, and
// is also used if the method panics.
type RequestTraits struct {
	// ReadOnly declares that handling the request changes no state. A busy entity still answers
	// read-only requests while its host leaves the cluster. A persistent actor refuses any effect
	// that would store data for the request. Load shedding evaluates read-only requests separately
	// from others. If the host of an entity or a singleton fails, read-only asks are resent to the
	// new host.
	ReadOnly bool

	// Class names the resource that the request depends on, such as a provider or a database. Load
	// shedding (see [ShedAsks]) evaluates each class separately, regardless of the types and fields
	// of its requests, so an overloaded class causes no refusals in another class. Requests that
	// wait in the same mailbox still delay each other. A node tracks up to 256 classes at a time
	// for each actor type, and accepts the asks of any further classes.
	Class string

	// OpenMax, if positive, is a fixed limit on the open asks of the class, which replaces the
	// limit that load shedding would derive from latencies. A further ask fails at once with
	// [ErrOverloaded]. Without a Class, the request's Go type is the class.
	//
	// The limit applies to each receiving node, for all its entities, singletons, workers and other
	// actors with [ShedAsks] together. Tells don't count. An ask is open from the start of its
	// handler or its entity until its answer. If the asker has given up, the ask counts only while
	// its handler, its work in [Go] or [Await], or a callback runs. A nested ask of the same class
	// counts too. A refused job of workers isn't offered to another node.
	OpenMax int
}

// declarer is implemented by requests that declare [RequestTraits].
type declarer interface{ RequestTraits() RequestTraits }

// TraitsOf returns the [RequestTraits] that msg declares, or the zero value if it declares none.
func (direct) TraitsOf(msg any) RequestTraits {
	if d, ok := untraced(msg).(declarer); ok {
		return declaredBy(d)
	}
	return RequestTraits{}
}

func declaredBy(d declarer) RequestTraits {
	defer func() { _ = recover() }() // a panic must not crash the sender or a connection
	return d.RequestTraits()
}
