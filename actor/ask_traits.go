package actor

// RequestTraits is what a request declares about itself, with a method of the same name:
//
//	func (GetProgress) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: true} }
//
// The result may depend on the request's fields. The method must be pure, fast and safe for concurrent use, and may be called
// several times on any node. The zero value declares nothing, and so does a method that panics.
type RequestTraits struct {
	// ReadOnly says that handling the request changes nothing. A busy entity still answers such a request while its host
	// leaves. A persistent actor refuses an effect that would store something for the request. Load shedding judges read-only
	// requests apart from the other requests. If the host of an entity or a singleton fails, such an ask is sent to the successor.
	ReadOnly bool

	// Class names what the request depends on, such as a provider or a database. Load shedding (see [ShedAsks]) judges each
	// class alone, whatever the types and fields of its requests, so an overloaded class causes no refusal in another class.
	// Requests that wait in the same mailbox still delay each other. A node observes 256 classes at a time for each type of
	// actors, and admits the asks of further classes.
	Class string

	// OpenMax, if positive, is a fixed limit on the open asks of the class, which replaces the limit that load shedding would
	// derive from latencies. A further ask fails at once with [ErrOverloaded]. Without a Class, the request's Go type is the class.
	//
	// The limit applies to each receiving node, for all its entities, singletons, workers and other actors with [ShedAsks]
	// together. Tells don't count. An ask is open from the start of its handler or its entity until its answer. If the asker
	// has given up, the ask counts only while its handler, its work in [Go] or [Await], or a callback runs. A nested ask of
	// the same class counts too. A refused job of workers isn't offered to another node.
	OpenMax int
}

// declarer is a request with traits.
type declarer interface{ RequestTraits() RequestTraits }

// TraitsOf returns what a message declares; see [RequestTraits].
func TraitsOf(msg any) RequestTraits {
	if d, ok := untraced(msg).(declarer); ok {
		return declaredBy(d)
	}
	return RequestTraits{}
}

func declaredBy(d declarer) RequestTraits {
	defer func() { _ = recover() }() // the caller may be a sender or a connection
	return d.RequestTraits()
}
