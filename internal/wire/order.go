package wire

// Addressed is implemented by a message for one of many receivers that share an actor path, such as
// the entities of a region. Remoting only has to keep such a message behind earlier messages with
// the same key, so a large message delays only its own receiver. A message that isn't Addressed
// stays behind all earlier messages to the path.
type Addressed interface {
	// ReceiverKey returns the receiver's key, which isn't empty.
	ReceiverKey() ReceiverKey
}

// ReceiverKey identifies one of several receivers that share an actor path. Applications can't
// import this type, so their messages never implement [Addressed].
type ReceiverKey string

// Behind wraps Msg so that it arrives after all earlier messages to the actor at Path on the same
// remote node, although Msg has a different receiver. It is used for markers that mean "this was my
// last message". Only send it to other nodes, because only remoting unwraps it.
type Behind struct {
	Path string
	Msg  any
}
