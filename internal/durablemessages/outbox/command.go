package outbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"
)

// CheckCommand returns an error if the receiving entities don't accept the type of command. It
// needs only the field Commands, so unit tests of a behaviour can use it without a node.
func (r Receiver) CheckCommand(command any) error {
	if t := reflect.TypeOf(command); t == nil || !t.AssignableTo(r.Commands) {
		return fmt.Errorf("the command has the type %T, but the entity accepts only %v", command, r.Commands)
	}
	return nil
}

// CommandName returns the name by which errors refer to the command of a message. That is its Go
// type, unless Troupe has created the command, with a private type that users wouldn't recognise.
func CommandName(command any) string {
	if private, ok := command.(interface{ OutboxMethod() string }); ok {
		return private.OutboxMethod()
	}
	return fmt.Sprintf("%T", command)
}

// IsCausedByValue reports whether a marshalling method is known to have failed because of its value,
// so that redelivering a message can't help. A program's own method may fail for other reasons.
func IsCausedByValue(err *json.MarshalerError) bool {
	for _, t := range []reflect.Type{reflect.TypeFor[time.Time](), reflect.TypeFor[json.RawMessage](), reflect.TypeFor[json.Number]()} {
		if err.Type == t || err.Type == reflect.PointerTo(t) {
			return true
		}
	}
	_, unsupported := errors.AsType[*json.UnsupportedValueError](err)
	return unsupported
}
