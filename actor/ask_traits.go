package actor

// RequestTraits is what a request declares about itself, with a method of the same name:
//
//	func (GetProgress) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: true} }
//
// The result may depend on the request's fields. The method must be pure, fast and safe for concurrent use, and may be called
// several times on any node. The zero value declares nothing, and so does a method that panics.
type RequestTraits struct {
	// ReadOnly says that handling the request changes nothing. A busy entity still answers such a request while its host
	// leaves. A persistent actor refuses an effect that would store something for the request.
	ReadOnly bool
}

// TraitsOf returns what a message declares; see [RequestTraits].
func TraitsOf(msg any) (traits RequestTraits) {
	declarer, ok := untraced(msg).(interface{ RequestTraits() RequestTraits })
	if !ok {
		return traits
	}
	defer func() { _ = recover() }() // the caller may be a sender or a connection
	return declarer.RequestTraits()
}
