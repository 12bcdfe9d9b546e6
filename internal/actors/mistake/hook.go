package mistake

import (
	"fmt"
	"reflect"
)

// Hook describes an optional method, such as PreStart, that the runtime calls if a user's type
// implements it.
type Hook struct {
	name  string
	iface reflect.Type
	find  func(reflect.Type) (reflect.Method, bool)
}

// HookOf returns the [Hook] for the single method of interface I, which is called name. find looks
// in a type for a method that was probably meant to be the hook. It must call MethodByName only
// with constant names, because otherwise the linker would keep every exported method of the
// program.
func HookOf[I any](name string, find func(reflect.Type) (reflect.Method, bool)) Hook {
	return Hook{name, reflect.TypeFor[I](), find}
}

// CheckHooks logs a warning for each method of typ that is named like a [Hook] but will never be
// called, because its signature or receiver is wrong. Each type is checked once, and hooks is
// called only then.
func (r *Reporter) CheckHooks(typ reflect.Type, hooks func() []Hook) {
	if typ == nil || !r.first(WrongHook, typ) {
		return
	}
	for _, hook := range hooks() {
		if fix := hook.fix(typ); fix != "" {
			r.Warn(WrongHook, typ, fix)
		}
	}
}

// fix returns a message that explains why the runtime can't call typ's implementation of h, and how
// to correct that. It returns "" if the method is correct or absent.
func (h Hook) fix(typ reflect.Type) string {
	if typ.Implements(h.iface) {
		return ""
	}
	pointer := reflect.PointerTo(typ)
	if pointer.Implements(h.iface) {
		return fmt.Sprintf("%s of %v is never called, because it has a pointer receiver and the factory returns a value: return a %v",
			h.name, typ, pointer)
	}
	found, ok := h.find(typ)
	if !ok {
		found, ok = h.find(pointer)
	}
	if !ok {
		return ""
	}
	return fmt.Sprintf("%s of %v is never called, because it doesn't implement %v: correct the method's name, parameters and results",
		found.Name, typ, h.iface)
}
