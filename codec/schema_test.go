package codec

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type base struct {
	Tenant string `msgpack:"tenant,omitempty"`
}

type item struct {
	SKU   string
	Price *float64
	Parts []item
}

type order struct {
	base
	ID    int64 `msgpack:"id"`
	Items []item
	Notes map[string][]byte
	At    time.Time
	Where place
	Any   any
	Skip  chan int `msgpack:"-"`
	small int      `msgpack:"-"`
}

type pairList struct {
	_msgpack struct{} `msgpack:",as_array"`
	A        int
	B        string
}

func TestSchema(t *testing.T) {
	reg := NewRegistry()
	require.NoError(t, Register[order](reg, "order.v1", MaxSize(4096), Alias("bestellung"), PermissionMember))
	require.NoError(t, Register[pairList](reg, "pair", Control))
	require.NoError(t, Register[byHand](reg, "hand"))
	require.NoError(t, Register[[]string](reg, "list"))
	require.NoError(t, Register[document](reg, "doc", WithSerializer(JSON{})))
	_ = order{small: 1} // the schema leaves out fields that aren't encoded
	_ = pairList{_msgpack: struct{}{}}
	require.Equal(t, `troupe schema 1

doc json
	id int
	tags slice optional
	tags[] string
	more map of string optional
	more{} any
	at time
	sub as . optional

hand wire

list msgpack
	. slice
	.[] string

order.v1 msgpack demands=member max=4096 alias=bestellung
	tenant string optional
	id int64
	Items slice
	Items[] struct
	Items[].SKU string
	Items[].Price float64 optional
	Items[].Parts slice
	Items[].Parts[] as Items[]
	Notes map of string
	Notes{} bytes
	At time
	Where encoded
	Any any

pair msgpack control
	0:A int
	1:B string
`, reg.Schema())
	same, err := Changes(reg.Schema(), reg.Schema())
	require.NoError(t, err)
	require.Empty(t, same)
}

// TestSchemaMatchesTheWire compares the names in the schema with those in encoded messages.
func TestSchemaMatchesTheWire(t *testing.T) {
	reg := NewRegistry()
	require.NoError(t, Register[order](reg, "o"))
	require.NoError(t, Register[map[string]any](reg, "m"))
	_, b, err := reg.Encode(Scope{Registry: reg, System: "sys"}, nil, order{base: base{"t"}, ID: 1, Where: place{"x"}})
	require.NoError(t, err)
	m, err := reg.Decode(Scope{Registry: reg, System: "sys"}, "m", b)
	require.NoError(t, err)
	typ, err := reg.Named("o")
	require.NoError(t, err)
	var names []string
	for _, f := range typ.Fields() {
		if !strings.ContainsAny(f.Name, ".[{") {
			names = append(names, f.Name)
		}
	}
	for name := range m.(map[string]any) {
		require.Contains(t, names, name)
	}
	require.Len(t, m, len(names))
}

func TestChangesDescribesAndClassifiesEachSchemaDifference(t *testing.T) {
	const head = "troupe schema 1\n"
	for _, c := range []struct{ title, before, after, want string }{
		{"a new type", "", "a msgpack\n", "+ a: new: older nodes drop it; upgrade all nodes before one sends it"},
		{"a type that is gone", "a msgpack\n", "", "! a: gone: messages and data with this name can no longer be decoded; keep the type, or give its successor a codec.Alias"},
		{"a type with a new name and the old one as its alias", "a msgpack\n", "b msgpack alias=a\n", "~ a: now sent as b, a name that older nodes don't know|+ b: new: older nodes drop it; upgrade all nodes before one sends it"},
		{"another encoding", "a msgpack\n", "a json\n", "! a: encoded as json, was msgpack; give it a new name"},
		{"a new field", "a msgpack\n\tX int\n", "a msgpack\n\tX int\n\tY string\n", "+ a: Y: new, string: zero in older messages"},
		{"a field that is gone", "a msgpack\n\tX int\n", "a msgpack\n", "- a: X: gone: its values (int) are ignored"},
		{"a field of another kind", "a msgpack\n\tX int\n", "a msgpack\n\tX map of string\n", "! a: X: map of string, was int; give the field, or the type, a new name"},
		{"a field that may be left out", "a msgpack\n\tX int\n", "a msgpack\n\tX int optional\n", "~ a: X: optional true, was false"},
		{"a new field where places count", "a msgpack\n\t0:X int\n", "a msgpack\n\t0:X int\n\t1:Y int\n", "! a: 1:Y: new, int: zero in older messages"},
		{"a smaller bound", "a msgpack\n", "a msgpack max=10\n", "! a: option max is 10, was not set"},
		{"a larger bound", "a msgpack max=10\n", "a msgpack max=11\n", "~ a: option max is 11, was 10"},
		{"another lane", "a msgpack\n", "a msgpack control\n", "~ a: option control is set, was not set"},
		{"an alias that is gone", "a msgpack alias=b\n", "a msgpack\n", "! a: alias b was removed: data stored under it can no longer be decoded"},
		{"a new alias", "a msgpack\n", "a msgpack alias=b\n", "+ a: new alias b"},
		{"nothing, with other line ends", "a msgpack\r\n\tX int\r\n", "a msgpack\n\tX int\n", ""},
	} {
		t.Run(c.title, func(t *testing.T) {
			changes, err := Changes(head+c.before, head+c.after)
			require.NoError(t, err)
			var lines []string
			for _, ch := range changes {
				lines = append(lines, ch.String())
			}
			require.Equal(t, c.want, strings.Join(lines, "|"))
		})
	}
	for _, bad := range []string{"", "x", head + "\tX int\n", head + "lonely\n"} {
		_, err := Changes(bad, head)
		require.Error(t, err)
		_, err = Changes(head, bad)
		require.Error(t, err)
	}
}

// These types contain themselves.
type (
	treeMap     map[string]treeMap
	treeList    []treeList
	treeArray   [1]*treeArray
	treeMixed   map[int][]treeMixed
	listPointer *[]listPointer
	selfPointer *selfPointer

	branches []branch
	branch   struct{ Below branches }

	SelfEmbedding struct {
		*SelfEmbedding
		N int
	}
	embedsSelfEmbedding struct{ SelfEmbedding }
)

// fieldsIn returns the fields of T as a schema lists them, separated by commas.
func fieldsIn[T any](t *testing.T, opts ...Option) string {
	t.Helper()
	reg := NewRegistry()
	require.NoError(t, Register[T](reg, "t", opts...))
	changes, err := Changes(reg.Schema(), reg.Schema())
	require.NoError(t, err)
	require.Empty(t, changes)
	return strings.Join(strings.Split(strings.TrimSpace(reg.Schema()), "\n\t")[1:], ", ")
}

func TestTheSchemaOfARecursiveTypeRefersBackToTheRepeatedPart(t *testing.T) {
	for _, encoding := range [][]Option{nil, {WithSerializer(JSON{})}} {
		require.Equal(t, ". map of string, .{} as .", fieldsIn[treeMap](t, encoding...))
		require.Equal(t, ". slice, .[] as .", fieldsIn[treeList](t, encoding...))
		require.Equal(t, ". slice, .[] as . optional", fieldsIn[treeArray](t, encoding...))
		require.Equal(t, "A map of int, A{} slice, A{}[] as A, B map of int, B{} slice, B{}[] as B", fieldsIn[struct{ A, B treeMixed }](t, encoding...))

		// A recursion through a struct ends at the struct, although the slice repeats first.
		require.Equal(t, "A slice, A[] struct, A[].Below slice, A[].Below[] as A[]", fieldsIn[struct{ A branches }](t, encoding...))

		// Only the legacy dialect accepts pointers to values that may be nil.
		legacy := append(encoding, DialectLegacy)
		require.Equal(t, "A slice optional, A[] as A optional", fieldsIn[struct{ A listPointer }](t, legacy...))
		require.Equal(t, "A ptr optional", fieldsIn[struct{ A selfPointer }](t, legacy...))
	}
	require.Equal(t, "A struct, A.SelfEmbedding struct optional, A.SelfEmbedding.SelfEmbedding as A.SelfEmbedding optional, A.SelfEmbedding.N int, A.N int",
		fieldsIn[struct{ A embedsSelfEmbedding }](t, WithSerializer(JSON{}), DialectLegacy))
}

func TestReplacingARecursiveTypeWithIntIsABreakingChange(t *testing.T) {
	before, after := NewRegistry(), NewRegistry()
	require.NoError(t, Register[struct{ A treeMap }](before, "t"))
	require.NoError(t, Register[struct{ A map[string]int }](after, "t"))
	changes, err := Changes(before.Schema(), after.Schema())
	require.NoError(t, err)
	require.Equal(t, []Change{{Type: "t", Field: "A{}", What: "int, was as A; give the field, or the type, a new name", Breaks: true}}, changes)
}
