package wire

// Addressed is a message for one of many receivers that share a path, such as the entities of a region. Between
// nodes, it keeps its order with the earlier messages that have the same key, so a large message delays only its
// own receiver. Any other message to that path follows all of them.
type Addressed interface {
	// ReceiverKey returns the receiver's key, which isn't empty.
	ReceiverKey() ReceiverKey
}

// ReceiverKey names one of the receivers that share a path. Programs can't name the type, so their messages are never [Addressed].
type ReceiverKey string

// Behind makes Msg follow all earlier messages to Path on its receiver's node, as if it were sent there. It is for
// markers that say "this was my last message". Send it to other nodes only.
type Behind struct {
	Path string
	Msg  any
}
