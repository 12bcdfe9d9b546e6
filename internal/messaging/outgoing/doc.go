// Package outgoing lets a component find out, before it accepts a message, whether that message can
// be sent to another node.
//
// Remoting turns a message that is too large or can't be encoded into a dead letter, often long
// after the program's call has returned. Reliable delivery and topics must refuse such a message
// instead. They encode it with [Encoder.Encode] during the call, and later send those bytes.
package outgoing
