package codec

import (
	"errors"
	"fmt"
	"reflect"
)

// Registration is a function that registers types or errors in a registry. [Named] returns one for
// a single type. The Register function of a package, such as router.Register, is a Registration
// too.
type Registration func(*Registry) error

// Named returns the registration of type T under a name, which must never change. The options
// and the errors are those of [Register].
func Named[T any](name string, opts ...Option) Registration {
	return registration(reflect.TypeFor[T](), take[T], name, opts)
}

// registration is the non-generic part of [Named]. It must not be inlined, because the closure
// would then be compiled again for every call of Named.
//
//go:noinline
func registration(typ reflect.Type, take func(slot any) any, name string, opts []Option) Registration {
	return func(reg *Registry) error { return register(reg, typ, take, name, opts) }
}

// RegisterAll registers the messages of a protocol in one statement:
//
//	err := codec.RegisterAll(reg,
//		codec.Named[Deposit]("bank.Deposit.v1"),
//		codec.Named[Balance]("bank.Balance.v1"),
//	)
//
// It carries out every registration, and returns the errors of all that failed.
// Use RegisterAll in a program without package troupe. A service calls troupe.Node.Register.
func RegisterAll(reg *Registry, all ...Registration) error {
	if reg == nil {
		return errors.New("register types: the registry is nil")
	}
	var errs []error
	for i, register := range all {
		if register == nil {
			errs = append(errs, fmt.Errorf("registration %d is nil: make it with codec.Named", i+1))
		} else {
			errs = append(errs, register(reg))
		}
	}
	return errors.Join(errs...)
}
