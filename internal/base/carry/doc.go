// Package carry keeps the trace and the metadata of a request in contexts, from where they pass to the messages that the
// request causes. While a message is in transit, wire.Traced has both.
package carry
