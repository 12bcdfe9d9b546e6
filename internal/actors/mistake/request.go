package mistake

import (
	"math"
	"reflect"
	"slices"
	"unsafe"
)

// maxDepth limits how many levels of nested fields [Reporter.IsCurrent] searches and compares.
const maxDepth = 6

// IsCurrent reports whether request is equal to current, the message being handled, or is contained
// in one of its fields. It is used to detect an actor that tries to answer an earlier request. If
// it can't decide, as for a bare actor.Returns, it returns true. It allocates nothing, and lets
// neither argument escape to the heap.
func (r *Reporter) IsCurrent(current, request any) bool {
	return isCopy(current, request) || comparison{Reporter: r}.matches(current, request)
}

// IsUnchanged is a stricter [Reporter.IsCurrent]: the pointers, maps and channels in request must also
// be those of current. Two requests may differ only there, but so may a request and its deep copy.
func (r *Reporter) IsUnchanged(current, request any) bool {
	return isCopy(current, request) || comparison{Reporter: r, strict: true}.matches(current, request)
}

// comparison holds the rules for comparing a request with the current message.
type comparison struct {
	*Reporter
	strict bool // see Reporter.IsUnchanged
}

func (r comparison) matches(current, request any) bool {
	want := reflect.Indirect(reflect.ValueOf(request))
	return !want.IsValid() || r.contains(reflect.Indirect(reflect.ValueOf(current)), want, maxDepth) || want.Type().PkgPath() == ownPackage
}

// isCopy reports whether a and b have the same type and identical bytes. It is the fast path of
// [Reporter.IsCurrent]. The values may be equal even if it returns false, for example because their
// padding differs.
func isCopy(a, b any) bool {
	t := reflect.TypeOf(a)
	switch {
	case t == nil || t != reflect.TypeOf(b):
		return false
	case t.Size() <= unsafe.Sizeof(uintptr(0)): // too small to contain an interface, so == can't panic
		return t.Comparable() && a == b
	}
	return bytesOf(&a, t.Size()) == bytesOf(&b, t.Size())
}

// bytesOf returns the memory of a value that is larger than a word. An interface refers to such a
// value by its second word.
func bytesOf(v *any, size uintptr) string {
	return unsafe.String((*[2]*byte)(unsafe.Pointer(v))[1], size)
}

func (r comparison) contains(v, want reflect.Value, depth int) bool {
	switch {
	case !v.IsValid() || depth == 0:
		return false
	case v.Type() == want.Type():
		return r.equal(v, want, maxDepth)
	case v.Kind() == reflect.Interface:
		return r.contains(v.Elem(), want, depth-1)
	// Not dereferenced, because another goroutine may be writing to the target.
	case v.Kind() == reflect.Pointer:
		return v.Type().Elem() == want.Type()
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if r.contains(v.Field(i), want, depth-1) {
				return true
			}
		}
	case v.Kind() == reflect.Slice: // a batch of requests; its sender gets all answers
		element := v.Type().Elem()
		return element == want.Type() || element.Kind() == reflect.Interface
	}
	return false
}

// IgnoreFieldsOf makes [Reporter.IsCurrent] skip the given struct types when it compares two
// requests. Package persistence calls it for the types whose fields it fills in after a command has
// arrived, because the handler's copy of such a command differs from the message.
func (r *Reporter) IgnoreFieldsOf(types ...reflect.Type) { r.ignored.Store(types) }

func (r *Reporter) ignores(t reflect.Type) bool {
	ignored, _ := r.ignored.Load().([]reflect.Type)
	return slices.Contains(ignored, t)
}

// equal compares two values of one type. Unlike reflect.DeepEqual, it doesn't read the contents of
// maps.
func (r comparison) equal(a, b reflect.Value, depth int) bool {
	switch kind := a.Kind(); {
	case depth == 0, a.Type().Size() == 0, kind == reflect.Struct && r.ignores(a.Type()):
	case kind == reflect.Struct:
		for i := range a.NumField() {
			if !r.equal(a.Field(i), b.Field(i), depth-1) {
				return false
			}
		}
	case kind == reflect.String:
		return a.String() == b.String()
	case kind == reflect.Bool:
		return a.Bool() == b.Bool()
	case a.CanInt():
		return a.Int() == b.Int()
	case a.CanUint():
		return a.Uint() == b.Uint()
	case a.CanFloat():
		return math.Float64bits(a.Float()) == math.Float64bits(b.Float())
	case kind == reflect.Slice && a.UnsafePointer() == b.UnsafePointer():
		return a.Len() == b.Len()
	case kind == reflect.Slice || kind == reflect.Array:
		return r.equalElements(a, b, depth)
	case r.strict && (kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Chan):
		return a.UnsafePointer() == b.UnsafePointer()
	case kind == reflect.Interface || kind == reflect.Pointer:
		if a.IsNil() || b.IsNil() {
			return a.IsNil() == b.IsNil()
		}
		// Different pointers aren't followed: other goroutines may change what they point to, as
		// with a ref.
		return kind == reflect.Pointer || a.Elem().Type() == b.Elem().Type() && r.equal(a.Elem(), b.Elem(), depth-1)
	}
	return true
}

// elementsMax is how many elements of a slice or array are compared, unless the comparison is strict.
const elementsMax = 32

func (r comparison) equalElements(a, b reflect.Value, depth int) bool {
	if a.Len() != b.Len() {
		return false
	}
	for i := 0; i < a.Len() && (r.strict || i < elementsMax); i++ {
		if !r.equal(a.Index(i), b.Index(i), depth-1) {
			return false
		}
	}
	return true
}

// ReportKeptRequest warns that the named reply function was called with a request other than the
// message being handled (see [Reporter.IsCurrent]). current and request are the types of the two
// messages.
func (r *Reporter) ReportKeptRequest(function string, current, request reflect.Type) {
	r.Report(KeptRequest, request, "%s was given a %v that isn't the message being handled, a %v; the answer becomes a dead letter "+
		"if it may be meant for an earlier asker: to answer an earlier request, keep the result of actor.ReplyLater; "+
		"to answer the current one, pass it unchanged", function, request, current)
}

// ReportNoAnswer reports that a handler has left an ask without an answer.
func (r *Reporter) ReportNoAnswer(request reflect.Type, fix string) {
	r.Report(NoAnswer, request, "the handler of a %v has returned without answering, so the ask times out: %s", request, fix)
}

// ownPackage is the import path of package actor. The only type from there that a program can pass
// as a request is Returns, which specifies just the answer's type, and so can't be compared with
// the current message.
const ownPackage = "github.com/troupe-go/troupe/actor"
