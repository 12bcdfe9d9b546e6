// Package rawpeer implements the wire protocol of remoting independently, from
// docs/reference/wire.md and without any code of the product. Tests use it
// to connect to a node as unauthorised or broken peers would. If a node refuses a client that
// follows that page, the page, this package or the product is wrong.
package rawpeer
