package troupe

import "github.com/troupe-go/troupe/codec"

// Register assigns wire names to the types that are sent between nodes or stored: commands,
// replies, events, states and errors. Call it first in the setup function:
//
//	err := n.Register(
//		troupe.Named[Deposit]("bank.Deposit.v1"),
//		troupe.NamedError("bank.Overdrawn.v1", ErrOverdrawn),
//	)
//
// It returns the errors of all registrations that have failed.
func (n *Node) Register(all ...codec.Registration) error {
	return codec.RegisterAll(n.System().Registry(), all...)
}

// Named returns the registration of type T under a name, which must never change; see [codec.Named].
func Named[T any](name string, opts ...codec.Option) codec.Registration {
	return codec.Named[T](name, opts...)
}

// NamedError returns the registration of an error under a name, so that errors.Is and [Statuses]
// recognise it on other nodes; see [codec.RegisterError].
func NamedError(name string, err error) codec.Registration {
	return func(reg *codec.Registry) error { return codec.RegisterError(reg, name, err) }
}
