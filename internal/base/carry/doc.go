// Package carry stores the trace and the metadata of a request in a context.Context, so that they
// propagate to the messages that are sent with that context. While a message is in transit, a
// wire.Traced wrapper holds both.
package carry
