package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
	"github.com/troupe-go/troupe/internal/wire"
)

// JSON is a [Serializer] that encodes like package encoding/json. Messages are larger and
// slower than in msgpack, but readable everywhere. Unknown fields are ignored, and missing
// ones are zero. Nesting is limited to [MaxDepth], text that isn't UTF-8 is an error, and
// times arrive in UTC. A field of type any arrives as nil, bool, float64, string, []any or
// map[string]any. It can't contain errors, or numbers that a float64 can't hold exactly.
// If a message has such a field, and such a number anywhere, the sender decodes it once as a check.
// A map with the tag option embed can't contain a key that is the name of a field beside it.
//
// If a MarshalJSON method passes invalid UTF-8 to json.Marshal, that is an error only if the method's
// receiver holds that text, outside any struct with a lock. Text that the method computes isn't checked.
type JSON struct{}

// ID returns the number of the encoding, 6.
func (JSON) ID() uint32 { return wire.EncodingJSON }

// String returns "json".
func (JSON) String() string { return "json" }

// Check refuses types that would lose data in JSON.
func (JSON) Check(typ reflect.Type) error { return checkJSONType(typ) }

// Append appends msg as JSON.
func (JSON) Append(s Scope, b []byte, msg any) ([]byte, error) {
	return JSON{}.of(reflect.TypeOf(msg)).Append(s, b, msg)
}

// Decode reads JSON.
func (JSON) Decode(s Scope, typ reflect.Type, body []byte) (any, error) {
	return JSON{}.of(typ).Decode(s, typ, body)
}

// jsonOf is the JSON serializer, specialised for one Go type.
type jsonOf struct {
	JSON
	// walked is set if the type contains times, fields of type any, or embedded maps. Its values then
	// need an extra pass before encoding and after decoding.
	walked bool
	// hasAny is set if the type contains fields of type any.
	hasAny bool
}

func (JSON) of(typ reflect.Type) Serializer {
	if typ == nil {
		return jsonOf{}
	}
	hasAny := containsType(typ, func(t reflect.Type) bool { return t.Kind() == reflect.Interface }, map[reflect.Type]bool{})
	needsPass := func(t reflect.Type) bool {
		isCollector := func(f *jsonrules.Field) bool { return f.Role == jsonrules.Collector }
		return t == reflect.TypeFor[time.Time]() || t.Kind() == reflect.Struct && slices.ContainsFunc(jsonrules.Fields(t), isCollector)
	}
	return jsonOf{hasAny: hasAny, walked: hasAny || containsType(typ, needsPass, map[reflect.Type]bool{})}
}

// containsType reports whether typ, or the type of a field or element within it, is wanted.
func containsType(typ reflect.Type, wanted func(reflect.Type) bool, seen map[reflect.Type]bool) bool {
	if wanted(typ) {
		return true
	}
	if seen[typ] {
		return false
	}
	seen[typ] = true
	switch typ.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return containsType(typ.Elem(), wanted, seen)
	case reflect.Struct:
		for i := range typ.NumField() {
			if containsType(typ.Field(i).Type, wanted, seen) {
				return true
			}
		}
	}
	return false
}

func (j jsonOf) Append(_ Scope, b []byte, msg any) ([]byte, error) {
	if j.walked {
		if err := checkJSONValue(reflect.ValueOf(msg), 0); err != nil {
			return b, err
		}
	}
	body, err := json.Marshal(msg)
	if err != nil {
		return b, err
	}
	if err := checkJSONDepth(body); err != nil {
		return b, err
	}
	if err := jsonrules.CheckUTF8(msg, body); err != nil {
		return b, err
	}
	if j.hasAny {
		if err := checkJSONNumbers(reflect.TypeOf(msg), body); err != nil {
			return b, err
		}
	}
	return append(b, body...), nil
}

func (j jsonOf) Decode(_ Scope, typ reflect.Type, body []byte) (any, error) {
	if err := checkJSONDepth(body); err != nil {
		return nil, err
	}
	v := reflect.New(typ)
	var err error
	if j.walked {
		err = readJSON(body, v)
	} else {
		err = json.Unmarshal(body, v.Interface())
	}
	if err == nil && typ.Kind() == reflect.Pointer && v.Elem().IsNil() {
		err = errors.New("null where a value is needed")
	}
	return v.Elem().Interface(), err
}

// readJSON reads a value without rounding its numbers, then converts times to UTC and
// numbers in fields of type any to float64.
func readJSON(body []byte, v reflect.Value) error {
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	if err := dec.Decode(v.Interface()); err != nil {
		return err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("there is more data after the value")
	}
	return settleJSON(v.Elem())
}

// simple reports whether kind is a boolean, integer, floating-point or string kind.
func simple(kind reflect.Kind) bool {
	return kind <= reflect.Float64 || kind == reflect.String
}

// settleJSON converts the times in the decoded value v to UTC, and the numbers in its fields of
// type any to float64.
func settleJSON(v reflect.Value) error {
	if v.Type() == reflect.TypeFor[time.Time]() {
		v.Set(reflect.ValueOf(timeIn(v).UTC()))
		return nil
	}
	// UnmarshalJSONFrom isn't listed, because it may pass parts to our decoder, which yields json.Numbers.
	if jsonrules.MethodsOf(v.Type()).Has(jsonrules.UnmarshalJSON | jsonrules.UnmarshalText) {
		return nil
	}
	switch v.Kind() {
	case reflect.Interface:
		if v.IsNil() {
			return nil
		}
		value, err := plainJSON(v.Elem().Interface())
		if err == nil {
			v.Set(reflect.ValueOf(value))
		}
		return err
	case reflect.Pointer:
		if !v.IsNil() {
			return settleJSON(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !simple(v.Type().Elem().Kind()); i++ {
			if err := settleJSON(v.Index(i)); err != nil {
				return err
			}
		}
	case reflect.Map:
		for it := v.MapRange(); !simple(v.Type().Elem().Kind()) && it.Next(); {
			e := reflect.New(v.Type().Elem()).Elem()
			e.Set(it.Value())
			if err := settleJSON(e); err != nil {
				return err
			}
			v.SetMapIndex(it.Key(), e)
		}
	case reflect.Struct:
		return forCompoundFields(v, func(_ *jsonrules.Field, part reflect.Value) error { return settleJSON(part) })
	}
	return nil
}

// forCompoundFields calls visit for the fields in the JSON of the struct v that aren't [simple]. It
// returns the first error, with the name of its field.
func forCompoundFields(v reflect.Value, visit func(*jsonrules.Field, reflect.Value) error) error {
	for _, f := range jsonrules.Fields(v.Type()) {
		if !f.HasValue() || simple(f.Type.Kind()) {
			continue
		}
		if part, err := v.FieldByIndexErr(f.Index); err == nil { // an embedded pointer may be nil
			if err := visit(f, part); err != nil {
				return fmt.Errorf("%s: %w", f.Path(), err)
			}
		}
	}
	return nil
}

// plainJSON converts the numbers in a decoded value of type any to float64.
func plainJSON(value any) (_ any, err error) {
	switch v := value.(type) {
	case json.Number:
		return exactFloat(v)
	case []any:
		for i := range v {
			if v[i], err = plainJSON(v[i]); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		for k := range v { //det:ok a map again
			if v[k], err = plainJSON(v[k]); err != nil {
				return nil, err
			}
		}
	}
	return value, nil
}

// checkJSONValue returns an error if a field of type any within v holds a value that would lose
// data in JSON, such as an error or a very large integer, or if an embedded map has the key of a field.
func checkJSONValue(v reflect.Value, depth int) error {
	if depth > 4*MaxDepth {
		return fmt.Errorf("%w: more than %d levels, or a value that contains itself", ErrTooDeep, MaxDepth)
	}
	if v.Type() == reflect.TypeFor[time.Time]() {
		return nil
	}
	switch v.Kind() {
	case reflect.Interface:
		if v.IsNil() {
			return nil
		}
		if err := checkJSONAny(v.Elem()); err != nil {
			return err
		}
		return checkJSONValue(v.Elem(), depth+1)
	case reflect.Pointer:
		if !v.IsNil() {
			return checkJSONValue(v.Elem(), depth+1)
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !simple(v.Type().Elem().Kind()); i++ {
			if err := checkJSONValue(v.Index(i), depth+1); err != nil {
				return err
			}
		}
	case reflect.Map:
		for it := v.MapRange(); !simple(v.Type().Elem().Kind()) && it.Next(); {
			if err := checkJSONValue(it.Value(), depth+1); err != nil {
				return err
			}
		}
	case reflect.Struct:
		return forCompoundFields(v, func(f *jsonrules.Field, part reflect.Value) error {
			if f.Role == jsonrules.Collector && !jsonrules.MethodsOf(v.Type()).Has(jsonrules.Writers) {
				if err := checkCollected(v.Type(), reflect.Indirect(part)); err != nil {
					return err
				}
			}
			return checkJSONValue(part, depth+1)
		})
	}
	return nil
}

// checkCollected returns an error if collector, an embedded map or jsontext.Value in the struct owner,
// has a key that the decoder would take for a field of owner. Its value would replace that field's.
func checkCollected(owner reflect.Type, collector reflect.Value) error {
	var keys []string
	switch collector.Kind() {
	case reflect.Map:
		for it := collector.MapRange(); it.Next(); {
			keys = append(keys, it.Key().String())
		}
	case reflect.Slice:
		members := jsonrules.Scanner{Data: collector.Bytes()}
		for members.Token(); members.HasMore(); members.Skip() {
			keys = append(keys, string(jsonrules.Unquote(members.Skip())))
		}
	}
	for _, f := range jsonrules.Fields(owner) {
		matches := func(key string) bool { return jsonrules.Matches(key, f.JSONName, f.JSON.CaseStrict) }
		if f.Role == jsonrules.Member && slices.ContainsFunc(keys, matches) {
			return &json.UnsupportedValueError{Str: fmt.Sprintf("the key %q would be decoded into the field %s; use another key, "+
				"or replace the option embed with a name", f.JSONName, f.Path())}
		}
	}
	return nil
}

func checkJSONAny(v reflect.Value) error {
	lossy := false
	switch kind := v.Kind(); {
	case v.Type().Implements(reflect.TypeFor[error]()):
		return fmt.Errorf("a %v in a field of type any would arrive empty; send its text", v.Type())
	case kind >= reflect.Int && kind <= reflect.Int64:
		// The range is checked first, because converting a float that is too large gives different
		// integers on different processors.
		lossy = float64(v.Int()) >= 1<<63 || int64(float64(v.Int())) != v.Int()
	case kind >= reflect.Uint && kind <= reflect.Uint64:
		lossy = v.Uint() > 1<<53 && (float64(v.Uint()) >= 1<<64 || uint64(float64(v.Uint())) != v.Uint())
	case !simple(kind):
		return checkJSONType(v.Type())
	}
	if lossy {
		return fmt.Errorf("%v in a field of type any does not fit into a float64 without loss, and JSON has no other numbers; send it as text", v)
	}
	return nil
}

// checkJSONDepth returns an error if the JSON text b is nested deeper than MaxDepth. It doesn't
// validate the syntax.
func checkJSONDepth(b []byte) error {
	if bytes.Count(b, []byte("{"))+bytes.Count(b, []byte("[")) <= MaxDepth { // much faster than a scan
		return nil
	}
	depth := 0
	for _, c := range jsonrules.OutsideStrings(b) {
		switch c {
		case '{', '[':
			depth++
			if depth > MaxDepth {
				return fmt.Errorf("%w: more than %d levels", ErrTooDeep, MaxDepth)
			}
		case '}', ']':
			depth--
		}
	}
	return nil
}
