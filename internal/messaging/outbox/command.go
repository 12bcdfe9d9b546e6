package outbox

import (
	"fmt"
	"reflect"
)

// CheckCommand returns an error if the receiving entities don't accept the type of command. It
// needs only the field Commands, so unit tests of a behaviour can use it without a node.
func (r Receiver) CheckCommand(command any) error {
	if t := reflect.TypeOf(command); t == nil || !t.AssignableTo(r.Commands) {
		return fmt.Errorf("a %T is no %v, which the entity takes", command, r.Commands)
	}
	return nil
}
