package base_test

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// Each method of these types writes its own name, so the JSON shows which one the encoder has called.
type (
	writesTo        struct{ A int }
	pointerWritesTo struct{ B int }
	appendsText     int
	namedText       string
	// mixedJSON and mixedText have their preferred method on the pointer, and another on the value.
	mixedJSON struct{ C int }
	mixedText int
)

func (writesTo) MarshalJSONTo(e *jsontext.Encoder) error {
	return e.WriteToken(jsontext.String("MarshalJSONTo"))
}
func (writesTo) MarshalJSON() ([]byte, error) { return []byte(`"MarshalJSON"`), nil }
func (*pointerWritesTo) MarshalJSONTo(e *jsontext.Encoder) error {
	return e.WriteToken(jsontext.String("MarshalJSONTo"))
}
func (appendsText) AppendText(b []byte) ([]byte, error) { return append(b, "AppendText"...), nil }
func (appendsText) MarshalJSON() ([]byte, error)        { return []byte(`"MarshalJSON"`), nil }
func (namedText) MarshalText() ([]byte, error)          { return []byte("MarshalText"), nil }
func (*mixedJSON) MarshalJSON() ([]byte, error)         { return []byte(`"MarshalJSON"`), nil }
func (mixedJSON) MarshalText() ([]byte, error)          { return []byte("MarshalText"), nil }
func (*mixedText) AppendText(b []byte) ([]byte, error)  { return append(b, "AppendText"...), nil }
func (mixedText) MarshalText() ([]byte, error)          { return []byte("MarshalText"), nil }

// These types have the shapes that reflect.StructOf can't build.
type (
	evenIsZero int
	lowerCase  struct{ A, D int }
	//lint:ignore U1000 only reflection reads it
	lowerInt int
	// embedsUnexported promotes the fields of one unexported struct, and names another.
	embedsUnexported struct {
		lowerCase
		//lint:ignore U1000 only reflection reads it
		lowerInt
		embedsItself `json:"B"`
	}
	embedsItself struct {
		//lint:ignore U1000 only reflection reads it
		*embedsItself
		C int
	}
	// embedsRivals inherits no writer, because both of its fields have MarshalJSONTo and MarshalJSON.
	embedsRivals struct {
		writesTo
		rivalWriter
	}
	rivalWriter writesTo
)

func (n evenIsZero) IsZero() bool                         { return n%2 == 0 }
func (rivalWriter) MarshalJSONTo(*jsontext.Encoder) error { panic("the method is ambiguous") }
func (rivalWriter) MarshalJSON() ([]byte, error)          { panic("the method is ambiguous") }

// generator builds random struct types and values.
type generator struct {
	*rand.Rand
	structs []reflect.Type // the structs within the current type, which may be used again
	last    int            // the number in the latest value, so that no two fields have the same one
}

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) structType(depth int) reflect.Type {
	var fields []reflect.StructField
	for _, i := range g.Perm(5)[:g.IntN(5)] {
		f := reflect.StructField{Name: "ABCDe"[i : i+1], Type: g.fieldType(depth)}
		tag := oneOf(g, "", "", "", "", "", "", "", "A", "B", "a", "-", "A b", "B'x", "'A'", "1'") + g.option() + g.option()
		f.Tag = reflect.StructTag(fmt.Sprintf("json:%q", tag))
		if f.Name == "e" {
			f.PkgPath = "base_test"
		} else if inner := jsonrules.Indirect(f.Type); reflect.PointerTo(inner).NumMethod() == 0 && inner.Kind() != reflect.Pointer {
			f.Anonymous = g.IntN(2) == 0
		}
		fields = append(fields, f)
	}
	g.structs = append(g.structs, reflect.StructOf(fields))
	return g.structs[len(g.structs)-1]
}

func (g *generator) option() string {
	switch n := g.IntN(200); {
	case n == 0:
		return oneOf(g, ",format:hex", ",format:'a'", ",format", ",format:")
	case n < 110:
		return ""
	}
	return "," + oneOf(g, "embed", "embed", "embed", "omitempty", "omitzero", "string", "case:strict", "case:ignore", "", " omitempty", "omitzero x", "inline")
}

func (g *generator) fieldType(depth int) reflect.Type {
	switch n := g.IntN(12); {
	case n < 4 && depth > 0:
		return g.structType(depth - 1)
	case n < 6 && len(g.structs) > 0:
		return oneOf(g, g.structs...)
	case n == 6 && depth > 0:
		return reflect.PointerTo(g.fieldType(depth - 1))
	case n == 7 && depth > 0:
		key := reflect.TypeOf(oneOf[any](g, "", "", "", 0, namedText(""), appendsText(0), mixedText(0)))
		return reflect.MapOf(key, g.fieldType(depth-1))
	case n == 8 && depth > 0:
		return oneOf(g, reflect.SliceOf, func(t reflect.Type) reflect.Type { return reflect.ArrayOf(1, t) })(g.fieldType(depth - 1))
	}
	return reflect.TypeOf(oneOf[any](g, 0, 0, 0, "", json.Number(""), evenIsZero(0), writesTo{}, pointerWritesTo{}, appendsText(0), namedText(""),
		mixedJSON{}, mixedText(0), embedsUnexported{}, embedsRivals{}, struct{ A any }{}))
}

// fill sets most parts of v. Each slice and map receives one element.
func (g *generator) fill(v reflect.Value) {
	if v.Kind() != reflect.Struct && (!v.CanSet() || g.IntN(6) == 0) {
		return
	}
	filled := func(t reflect.Type) reflect.Value { part := reflect.New(t).Elem(); g.fill(part); return part }
	g.last++
	switch v.Kind() {
	case reflect.Int:
		v.SetInt(int64(g.last))
	case reflect.String:
		v.SetString(fmt.Sprint(g.last))
	case reflect.Interface:
		v.Set(filled(reflect.TypeOf(oneOf[any](g, 0, mixedJSON{}, &mixedJSON{}, pointerWritesTo{}))))
	case reflect.Pointer:
		v.Set(filled(v.Type().Elem()).Addr())
	case reflect.Slice:
		v.Set(reflect.Append(v, filled(v.Type().Elem())))
	case reflect.Array:
		g.fill(v.Index(0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(filled(v.Type().Key()), filled(v.Type().Elem()))
	case reflect.Struct:
		for _, part := range v.Fields() {
			g.fill(part)
		}
	}
}

// predict returns the JSON of v according to package jsonrules. A struct that the encoder would refuse
// appears as the word refused.
func predict(v reflect.Value, isKey bool) string {
	if writers := (jsonrules.Place{Type: v.Type(), Addressable: v.CanAddr(), Key: isKey}).Writers(); writers != 0 {
		name, _ := writers.Preferred()
		return `"` + name + `"`
	}
	switch kind := v.Kind(); {
	case jsonrules.IsNil(v):
		return "null"
	case kind == reflect.Pointer || kind == reflect.Interface:
		return predict(v.Elem(), isKey)
	case kind == reflect.Slice || kind == reflect.Array:
		return "[" + predict(v.Index(0), false) + "]"
	case kind == reflect.Map:
		return "{" + predictEntry(v) + "}"
	case kind == reflect.Struct:
		return predictObject(v)
	case v.Type() == reflect.TypeFor[json.Number]():
		return max(v.String(), "0")
	case kind == reflect.String || isKey:
		return fmt.Sprintf(`"%v"`, v)
	}
	return fmt.Sprint(v.Int())
}

func predictEntry(m reflect.Value) string {
	key := m.MapKeys()[0]
	return predict(key, true) + ":" + predict(m.MapIndex(key), false)
}

func predictObject(v reflect.Value) string {
	var members, collected []string
	for _, f := range jsonrules.Fields(v.Type()) {
		switch part, err := v.FieldByIndexErr(f.Index); {
		case f.JSON.Format && (f.Role == jsonrules.Member || f.Role == jsonrules.Shadowed):
			return "refused"
		case err != nil || !f.HasValue() || f.Omits(part):
		case f.Role == jsonrules.Collector:
			if !part.IsNil() && !reflect.Indirect(part).IsNil() {
				collected = append(collected, predictEntry(reflect.Indirect(part)))
			}
		case f.IsQuoted() && !jsonrules.IsNil(part):
			members = append(members, fmt.Sprintf("%q:%q", f.JSONName, predict(part, false)))
		default:
			members = append(members, fmt.Sprintf("%q:%s", f.JSONName, predict(part, false)))
		}
	}
	return "{" + strings.Join(append(members, collected...), ",") + "}"
}

// findsWriter is the Visit function of a search for the values whose MarshalJSONTo is called.
func findsWriter(p jsonrules.Place) jsonrules.Step {
	switch writers := p.Writers(); {
	case writers.Has(jsonrules.MarshalJSONTo):
		return jsonrules.Found
	case writers != 0:
		return jsonrules.Skip
	}
	return jsonrules.Descend
}

func TestTheJSONRulesPredictTheEncoderAndTheDecoderOnRandomStructs(t *testing.T) {
	roles := map[jsonrules.Role]int{}
	for seed := range uint64(short.Count(20_000)) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
		typ := g.structType(oneOf(g, 1, 1, 2, 2, 2, 2, 2, 3)) // deep types are slow to build
		pointer := reflect.New(typ)
		g.fill(pointer.Elem())
		for _, f := range jsonrules.Fields(typ) {
			roles[f.Role]++
		}

		want := predict(pointer, false)
		got, err := json.Marshal(pointer.Interface())
		if strings.Contains(want, "refused") {
			require.ErrorContains(t, err, "format", "seed %d: %v", seed, typ)
			continue
		}
		if string(got) != want {
			require.Equal(t, want, string(got), "seed %d: %v: %v", seed, typ, err)
		}

		search := jsonrules.Search{Visit: findsWriter}
		if found := search.InValue(pointer.Interface()); (found != nil) != strings.Contains(want, "MarshalJSONTo") {
			t.Fatalf("seed %d: the search finds %v in %s of %v", seed, found, got, typ)
		}

		for _, name := range []string{"A", "a", "b", "C"} {
			isKnown := slices.ContainsFunc(jsonrules.Fields(typ), func(f *jsonrules.Field) bool {
				return f.Role == jsonrules.Collector || f.Role == jsonrules.Member && jsonrules.Matches(name, f.JSONName, f.JSON.CaseStrict)
			})
			decoder := json.NewDecoder(strings.NewReader(`{"` + name + `":null}`))
			decoder.DisallowUnknownFields()
			if err := decoder.Decode(reflect.New(typ).Interface()); isKnown == strings.Contains(fmt.Sprint(err), "unknown field") {
				t.Fatalf("seed %d: the decoder returns %v for the member %s of %v", seed, err, name, typ)
			}
		}
	}
	require.Len(t, roles, int(jsonrules.Repeated)+1, "the structs must have fields of every role")
}
