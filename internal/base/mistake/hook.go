package mistake

import (
	"fmt"
	"reflect"
)

// Hook is an optional method that the runtime calls.
type Hook struct {
	name  string
	iface reflect.Type
	find  func(reflect.Type) (reflect.Method, bool)
}

// HookOf returns the hook of an interface I with one method. find must call MethodByName with constant names: with
// a variable name, the linker would keep every exported method of the program.
func HookOf[I any](name string, find func(reflect.Type) (reflect.Method, bool)) Hook {
	return Hook{name, reflect.TypeFor[I](), find}
}

// CheckHooks reports the methods of a type that have the name of a hook, but are never called. hooks is called
// only for a new type.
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

// fix describes what is wrong with a type's hook; "" if nothing is.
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
