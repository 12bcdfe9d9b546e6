package httpapi

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

// input builds a command, or a function's argument, from a request.
type input struct {
	typ        reflect.Type // a struct, or a pointer to a struct
	embedded   [][]int      // indexes of the embedded pointers, which newValue allocates
	setters    []setter
	parameters []*parameter
	body       *body
	wildcards  []string
	// unbound lists the fields that neither the server nor a tag binds. One of them may be the
	// command's idempotency key.
	unbound []field
}

// newInput assigns each field of t to its source. t is nil for a route without input.
func newInput(t reflect.Type, p pattern, setters []setter, schemas *schemas) (*input, error) {
	in := &input{typ: cmp.Or(t, reflect.TypeFor[struct{}]()), wildcards: p.wildcards}
	base := withoutPointers(in.typ)
	if err := in.checkStruct(base); err != nil {
		return nil, err
	}
	if t == nil { // the setters have nothing to fill, but can still refuse a request
		in.setters, setters = setters, nil
	}
	for _, s := range setters {
		if err := in.addSetter(base, s); err != nil {
			return nil, err
		}
	}
	var inBody []field
	for _, f := range fieldsOf(base) {
		if f.readOnly || in.isSetByServer(f) {
			continue
		}
		if f.Tag.Get("cookie") != "" {
			return nil, fmt.Errorf("the field %s of %v: there is no tag cookie; read the cookie with the option Set", f.Name, base)
		}
		place, name := parameterTag(f)
		if place == "" {
			in.unbound = append(in.unbound, f)
			checkOptions(f)
			if f.jsonName == "" {
				continue
			}
			if p.hasBody() {
				inBody = append(inBody, f)
				continue
			}
			place, name = inQuery, f.jsonName
		}
		if err := in.addParameter(f, place, name, p, schemas); err != nil {
			return nil, fmt.Errorf("the field %s of %v: %w", f.Name, base, err)
		}
	}
	in.body = newBody(inBody, schemas)
	return in, checkNoRef(in.body.typ)
}

// checkStruct checks that the input can be filled field by field, and finds its embedded pointers.
// base is the input's type without a pointer.
func (in *input) checkStruct(base reflect.Type) error {
	if base.Kind() != reflect.Struct || in.typ != base && in.typ.Elem() != base {
		return fmt.Errorf("the input is a %v: use a struct, or a pointer to a struct", in.typ)
	}
	if decodesItself(base) {
		return fmt.Errorf("%v decodes itself, so the route can't control which fields a client sets: "+
			"move UnmarshalJSON, UnmarshalJSONFrom or UnmarshalText to the type of a named field", base)
	}
	// Set can name the fields that Go promotes, and a client those that encoding/json does.
	embedded := slices.DeleteFunc(reflect.VisibleFields(base), func(f reflect.StructField) bool { return !f.Anonymous })
	for _, f := range jsonrules.Fields(base) {
		if f.Role == jsonrules.Embedded {
			embedded = append(embedded, f.StructField)
		}
	}
	slices.SortFunc(embedded, func(a, b reflect.StructField) int { return slices.Compare(a.Index, b.Index) }) // outer ones first
	for _, f := range slices.CompactFunc(embedded, func(a, b reflect.StructField) bool { return slices.Equal(a.Index, b.Index) }) {
		if f.Type.Kind() != reflect.Pointer || f.Type.Elem().Kind() != reflect.Struct || f.Type.Elem() == base {
			continue
		}
		if !f.IsExported() {
			return fmt.Errorf("%v embeds a pointer to the unexported type %s, which can't be set: embed the type itself", base, f.Name)
		}
		in.embedded = append(in.embedded, f.Index)
	}
	return nil
}

func (in *input) addSetter(base reflect.Type, s setter) error {
	f, ok := base.FieldByName(s.field)
	if !ok || !f.IsExported() {
		return fmt.Errorf("Set(%q): %v has no exported field of that name; use the field's name in Go", s.field, base)
	}
	if !s.typ.AssignableTo(f.Type) {
		return fmt.Errorf("Set(%q): the function returns a %v, but the field is a %v; change one of the types", s.field, s.typ, f.Type)
	}
	s.index = f.Index
	in.setters = append(in.setters, s)
	return nil
}

// isSetByServer reports whether a setter fills f, a struct around f, or a part of f.
func (in *input) isSetByServer(f field) bool {
	return slices.ContainsFunc(in.setters, func(s setter) bool {
		common := min(len(s.index), len(f.Index))
		return slices.Equal(s.index[:common], f.Index[:common])
	})
}

func (in *input) addParameter(f field, place place, name string, p pattern, schemas *schemas) error {
	if place == inPath && !slices.Contains(p.wildcards, name) {
		return fmt.Errorf("the pattern has no wildcard {%s}: add it, or correct the field's tag", name)
	}
	if in.parameter(place, name) != nil {
		return fmt.Errorf("another field already reads the %s parameter %q: rename one of them", place, name)
	}
	parameter, err := newParameter(f, place, name, schemas)
	if err == nil {
		in.parameters = append(in.parameters, parameter)
	}
	return err
}

// parameter returns the parameter with the given place and name, or nil.
func (in *input) parameter(place place, name string) *parameter {
	for _, p := range in.parameters {
		if p.place == place && (p.name == name || place != inPath && strings.EqualFold(p.name, name)) {
			return p
		}
	}
	return nil
}

// newValue creates an empty input. It returns a pointer to the input, and the input's struct.
func (in *input) newValue() (pointer, fields reflect.Value) {
	pointer = reflect.New(in.typ)
	fields = pointer.Elem()
	if fields.Kind() == reflect.Pointer {
		fields.Set(reflect.New(in.typ.Elem()))
		fields = fields.Elem()
	}
	for _, index := range in.embedded {
		embedded := fields.FieldByIndex(index)
		embedded.Set(reflect.New(embedded.Type().Elem()))
	}
	return pointer, fields
}

// fillFromServer calls the functions of the route's Set options.
func (in *input) fillFromServer(fields reflect.Value, r *http.Request) error {
	for _, s := range in.setters {
		value, err := s.value(r)
		if err != nil {
			return err
		}
		if value != nil && s.index != nil {
			fields.FieldByIndex(s.index).Set(reflect.ValueOf(value))
		}
	}
	return nil
}

// fillFromClient validates and decodes the parameters and the body.
func (in *input) fillFromClient(fields reflect.Value, w http.ResponseWriter, r *http.Request, bodyMax int) (err error) {
	for _, name := range in.wildcards { // also those without a tag, which Set may have read
		if in.body.schemas.refuseNUL && strings.Contains(r.PathValue(name), "\x00") {
			return invalid(FieldError{string(inPath) + "." + name, nulMessage})
		}
	}
	var query url.Values
	if r.URL.RawQuery != "" {
		if query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
			return refuse(http.StatusBadRequest, "the query is malformed, or has too many parameters: escape each %% and ; in it") // err quotes the query
		}
	}
	for _, p := range in.parameters {
		if err := p.fill(r, query, fields.FieldByIndex(p.field.Index)); err != nil {
			return err
		}
	}
	buffer := buffers.Get().(*bytes.Buffer)
	defer recycle(buffer) // decoded values are copies, as encoding/json requires of every Unmarshaler
	data, err := readBody(w, r, bodyMax, buffer)
	if err != nil {
		return err
	}
	if err := in.body.decode(data, fields); err != nil {
		return explainEncoding(w, r, err)
	}
	return nil
}
