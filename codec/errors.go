package codec

import (
	"errors"
	"fmt"
	"reflect"
)

// Errors of this package. Test for them with errors.Is.
var (
	// ErrUnregistered is wrapped by every [UnregisteredError].
	ErrUnregistered = errors.New("type not registered")
	// ErrClash means that a name or a type is already registered differently.
	ErrClash = errors.New("registration clash")
	// ErrMalformed means that bytes are not the encoding of the type they claim to be.
	ErrMalformed = errors.New("malformed message")
	// ErrTooLarge means that an encoded value exceeds the [MaxSize] of its type.
	ErrTooLarge = errors.New("message too large")
	// ErrTooDeep means that a message nests deeper than [MaxDepth].
	ErrTooDeep = errors.New("message nested too deep")
	// ErrDenied means that the sender of a message lacks a permission that its type needs.
	ErrDenied = errors.New("message not permitted")
)

// DeniedError reports that a message wasn't decoded because its sender lacks a [Permission]. It
// matches [ErrDenied].
type DeniedError struct {
	// Name is the wire name of the type that was refused.
	Name string
	// Lacking is the set of permissions that the type requires and the sender doesn't have.
	Lacking Permission
}

// Error names the type and the permissions.
func (e *DeniedError) Error() string {
	return fmt.Sprintf("decode %s: %v: its sender lacks the permission %v", e.Name, ErrDenied, e.Lacking)
}

// Unwrap returns [ErrDenied].
func (e *DeniedError) Unwrap() error { return ErrDenied }

// UnregisteredError reports a Go type or a wire name that isn't in the registry. Its text explains
// how to register the type. It matches [ErrUnregistered].
type UnregisteredError struct {
	// Type is the Go type that couldn't be encoded; nil if a name couldn't be decoded.
	Type reflect.Type
	// Name is the name that couldn't be decoded; empty if a type couldn't be encoded.
	Name string
}

// Error names the type or name and how to register it.
func (e *UnregisteredError) Error() string {
	if e.Type == nil {
		return fmt.Sprintf("no type is registered under the name %q: %s", e.Name, registrationAdvice("YourType", e.Name))
	}
	hint := ""
	if e.Type.Kind() == reflect.Pointer {
		hint = fmt.Sprintf(" (or send a %v instead of a pointer to it)", e.Type.Elem())
	}
	return fmt.Sprintf("type %v is not registered: %s%s", e.Type, registrationAdvice(e.Type.String(), "a.stable.name.v1"), hint)
}

func registrationAdvice(typ, name string) string {
	return fmt.Sprintf("pass troupe.Named[%s](%q) to Node.Register, or call codec.Register[%[1]s](reg, %[2]q) on the registry of this system", typ, name)
}

// Unwrap returns [ErrUnregistered].
func (e *UnregisteredError) Unwrap() error { return ErrUnregistered }
