package management

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/jsonrules"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/ops/inspection"
)

const (
	maxRenderDepth = 64
	maxNotes       = 10
	maxNote        = 500 // maximum length of an explanatory note, in bytes
)

// render encodes the application value v as JSON, truncated to about limit bytes. Unlike
// encoding/json, it never fails: it replaces anything that it can't encode with a placeholder
// string in parentheses, and notes explains the omissions. It never reveals a field that
// encoding/json would hide. It calls marshalers with pointer receivers even for unaddressable
// values, where encoding/json would skip them.
//
// Each part of v that has an Inspect method is replaced by that method's result. Applying the method
// of v itself is left to the caller; see [inspection.ApplyAll].
func render(v any, limit int) (text json.RawMessage, notes []string) {
	r := renderer{limit: limit, open: map[reference]bool{}}
	r.result(v, 0)
	return r.out, r.notes
}

type renderer struct {
	out   []byte
	limit int
	notes []string
	// Pointers, maps and slices that enclose the value being rendered, for detecting cycles.
	open    map[reference]bool
	results []any // results of Inspect methods that enclose the value being rendered
}

// reference identifies a pointer, a map or a slice, so that the renderer can detect cycles.
type reference struct {
	typ    reflect.Type
	at     uintptr
	length int
}

func (r *renderer) note(format string, args ...any) {
	text := clip(fmt.Sprintf(format, args...), maxNote)
	if len(r.notes) < maxNotes && !slices.Contains(r.notes, text) {
		r.notes = append(r.notes, text)
	}
}

// clip truncates text to most bytes, and appends an ellipsis if it removed anything.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "…"
}

func (r *renderer) text(s string) {
	quoted, _ := json.Marshal(s) // every string can be encoded
	r.out = append(r.out, quoted...)
}

// substitute writes a placeholder string in parentheses for a value that can't be rendered, and
// adds a note about it.
func (r *renderer) substitute(format string, args ...any) {
	text := "(" + clip(fmt.Sprintf(format, args...), maxNote) + ")"
	r.text(text)
	r.note("%s stands for a part that can't be shown", text)
}

func (r *renderer) spareCapacity() int { return r.limit - len(r.out) }

func (r *renderer) value(v reflect.Value, depth int) { r.contents(v, depth, false) }

// contents writes v. If inspected is set, the Inspect method of v itself is skipped, but not those of
// its parts.
func (r *renderer) contents(v reflect.Value, depth int, inspected bool) {
	switch {
	case !v.IsValid() || jsonrules.IsNil(v) && (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface):
		r.out = append(r.out, "null"...)
	case depth > maxRenderDepth:
		r.substitute("more than %d levels", maxRenderDepth)
	case v.Kind() == reflect.Interface:
		r.contents(v.Elem(), depth, inspected)
	case !inspected && inspection.HasMethod(v.Type()):
		r.inspect(v, depth)
	case encodesItself(v.Type()):
		r.leaf(jsonrules.Addressable(v))
	case jsonrules.IsNil(v):
		r.out = append(r.out, "null"...)
	case v.Kind() == reflect.Struct:
		r.object(jsonrules.Addressable(v), depth)
	case v.Kind() == reflect.Array:
		r.list(v, depth)
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && isPlain(v.Type().Elem()):
		r.leaf(v)
	case v.Kind() == reflect.Pointer || v.Kind() == reflect.Map || v.Kind() == reflect.Slice:
		r.referenced(v, depth, inspected)
	default:
		r.leaf(v)
	}
}

// inspect writes the result of the Inspect method of v in place of v.
func (r *renderer) inspect(v reflect.Value, depth int) {
	if !v.CanInterface() { // an embedded struct whose type isn't exported
		r.substitute("%v", v.Type())
		return
	}
	result, err := inspection.ApplyAll(v.Interface())
	switch {
	case err != nil:
		r.substitute("%v", err)
	case inspection.IsRepeated(r.results, result):
		r.contents(v, depth, true)
	default:
		r.result(result, depth)
	}
}

// result writes a value to which its own Inspect method has already been applied, if it has one.
func (r *renderer) result(v any, depth int) {
	r.results = append(r.results, v)
	r.contents(reflect.ValueOf(v), depth, true)
	r.results = r.results[:len(r.results)-1]
}

// leaf writes a value that the renderer doesn't descend into, such as a scalar, a byte slice or a
// value with its own marshaler.
func (r *renderer) leaf(v reflect.Value) {
	plain := !encodesItself(v.Type())
	if plain && v.Kind() == reflect.String && v.Len() > r.spareCapacity() {
		r.text(clip(v.String(), max(0, r.spareCapacity())/6)) // an escape takes up to six bytes
		r.noteCut()
		return
	}
	if plain && v.Kind() == reflect.Slice && v.Len() > max(r.spareCapacity(), maxNote) {
		r.substitute("%d bytes", v.Len())
		return
	}
	text, err := marshal(v)
	switch {
	case err != nil && plain && v.CanFloat():
		r.text(fmt.Sprint(v.Float())) // NaN or an infinity
	case err != nil && plain:
		r.substitute("%v", v.Type())
	case err != nil:
		r.substitute("%v: %v", v.Type(), err)
	case len(text) > max(r.spareCapacity(), maxNote):
		r.substitute("%v of %d bytes", v.Type(), len(text))
	default:
		r.out = append(r.out, text...)
	}
}

func marshal(v reflect.Value) (text []byte, err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = p })
	if v.CanAddr() {
		v = v.Addr()
	}
	return inspection.Marshal(v.Interface()) // MarshalJSONTo may leave parts with an Inspect method to the encoder
}

func (r *renderer) noteCut() { r.note("the value is cut off after about %d bytes", r.limit) }

// referenced writes the contents of the pointer, map or slice v. If v is already being written, it
// writes "(cycle)" instead.
func (r *renderer) referenced(v reflect.Value, depth int, inspected bool) {
	ref := reference{typ: v.Type(), at: v.Pointer()}
	if v.Kind() == reflect.Slice {
		ref.length = v.Len()
	}
	if r.open[ref] {
		r.substitute("cycle")
		return
	}
	r.open[ref] = true
	defer delete(r.open, ref)
	switch v.Kind() {
	case reflect.Map:
		r.entries(v, depth)
	case reflect.Slice:
		r.list(v, depth)
	case reflect.Pointer:
		if k := v.Elem().Kind(); k == reflect.Pointer || k == reflect.Interface {
			depth++ // otherwise a long chain of pointers would escape the depth limit
		}
		r.contents(v.Elem(), depth, inspected && v.Elem().Kind() != reflect.Interface)
	}
}

func (r *renderer) list(v reflect.Value, depth int) {
	r.out = append(r.out, '[')
	for i := range v.Len() {
		r.separate()
		if r.spareCapacity() <= 0 {
			r.text(fmt.Sprintf("(%d more)", v.Len()-i))
			r.noteCut()
			break
		}
		r.value(v.Index(i), depth+1)
	}
	r.out = append(r.out, ']')
}

// separate writes a comma, unless a list or an object has just begun.
func (r *renderer) separate() {
	if last := r.out[len(r.out)-1]; last != '[' && last != '{' {
		r.out = append(r.out, ',')
	}
}

// member is one name-value pair of a JSON object.
type member struct {
	name   string
	value  reflect.Value
	quoted bool // the field's json tag has the ",string" option
}

// members writes the name-value pairs in all as a JSON object, until the output reaches its size
// limit. If any pairs are omitted, a last entry gives their number. unlisted is the number of pairs
// that the caller has already omitted.
func (r *renderer) members(all []member, unlisted, depth int) {
	r.out = append(r.out, '{')
	for i, m := range all {
		if r.spareCapacity() <= 0 {
			unlisted += len(all) - i
			break
		}
		r.separate()
		r.text(clip(m.name, maxNote))
		r.out = append(r.out, ':')
		start := len(r.out)
		r.value(m.value, depth+1)
		if m.quoted && !jsonrules.IsNil(m.value) {
			inner := string(r.out[start:])
			r.out = r.out[:start]
			r.text(inner)
		}
	}
	if unlisted > 0 {
		r.separate()
		r.out = fmt.Appendf(r.out, `"…":"(%d more)"`, unlisted)
		r.noteCut()
	}
	r.out = append(r.out, '}')
}

func (r *renderer) entries(v reflect.Value, depth int) {
	var all []member
	for entry, size := v.MapRange(), 0; entry.Next() && size < 4*r.spareCapacity(); {
		name := r.key(entry.Key(), depth)
		size += len(name) + len(`"":0,`)
		all = append(all, member{name: name, value: entry.Value()})
	}
	slices.SortStableFunc(all, func(a, b member) int { return cmp.Compare(a.name, b.name) })
	r.members(all, v.Len()-len(all), depth)
}

// key converts the map key k to a JSON member name. For a key type that encoding/json doesn't
// support, such as a struct, the name is the key's own JSON encoding.
func (r *renderer) key(k reflect.Value, depth int) string {
	if k.Kind() == reflect.String && isPlain(k.Type()) {
		return clip(k.String(), maxNote)
	}
	if key := reflect.Indirect(k); key.IsValid() && !inspection.HasMethod(key.Type()) && jsonrules.MethodsOf(key.Type()).Has(jsonrules.TextWriters) {
		k = reflect.ValueOf(textKey{jsonrules.PointerTo(key.Interface())})
	}
	inner := renderer{limit: maxNote, open: r.open, notes: r.notes, results: r.results}
	inner.value(k, depth+1)
	r.notes = inner.notes
	name := string(inner.out)
	if name[0] == '"' {
		_ = json.Unmarshal(inner.out, &name) // the renderer writes valid JSON
	}
	return name
}

// textKey encodes a map key with its method for text. encoding/json never calls the other marshalers of
// a key, and they may show more.
type textKey struct{ pointer any }

func (k textKey) MarshalText() ([]byte, error) { return jsonrules.Text(k.pointer) }

func encodesItself(t reflect.Type) bool { return jsonrules.MethodsOf(t).Has(jsonrules.Writers) }

// isPlain reports whether values of t are shown as they are, without a method of their own.
func isPlain(t reflect.Type) bool { return !encodesItself(t) && !inspection.HasMethod(t) }

// isShownWhole reports whether the field f is an embedded struct that appears under its own name, because
// showing its fields would bypass a method that may hide them.
func isShownWhole(f *jsonrules.Field) bool {
	return f.Role == jsonrules.Embedded && (inspection.HasMethod(f.Type) || !f.Anonymous && encodesItself(jsonrules.Indirect(f.Type)))
}

func (r *renderer) object(v reflect.Value, depth int) {
	var all []member
	var unexported []string
	for _, f := range jsonrules.Fields(v.Type()) {
		switch value, err := v.FieldByIndexErr(f.Index); {
		case f.IsWithin(isShownWhole) || f.Name == "_":
		case f.Role == jsonrules.Unexported:
			unexported = append(unexported, f.Name)
		case err != nil: // an embedded pointer is nil
		case isShownWhole(f) || f.HasValue() && !f.Omits(value):
			all = append(all, member{cmp.Or(f.JSONName, f.Name), value, f.IsQuoted() && !inspection.HasMethod(f.Type)})
		}
	}
	if len(unexported) > 0 {
		r.note("the unexported fields of %v aren't shown (%s): export them, or give the type MarshalJSON", v.Type(), strings.Join(unexported, ", "))
	}
	r.members(all, 0, depth)
}
