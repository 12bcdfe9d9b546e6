//go:build !race

package codec

import (
	"bytes"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vmihailenco/msgpack/v5"
)

// The race detector makes pools drop values at random, so this test doesn't run with it.
func TestAppendAllocatesNothing(t *testing.T) {
	reg := registry(t)
	s := Scope{Registry: reg}
	buf := make([]byte, 0, 4096)
	var hand, flat any = byHand{N: 1, Body: "x"}, plain{ID: 1, Name: "n", Tags: []string{"a"}}
	type solid struct {
		ID   int64
		Name string
		Tags []string
	}
	require.NoError(t, Register[solid](reg, "solid"))
	for title, msg := range map[string]any{"by hand": hand, "msgpack": solid{1, "n", []string{"a"}}, "omitempty": flat, "basic": "text"} {
		want := 0.0
		if title == "omitempty" {
			want = 1 // msgpack lists the fields that are not empty
		}
		got := testing.AllocsPerRun(200, func() {
			if _, err := reg.Append(s, buf[:0], msg); err != nil {
				t.Fatal(err)
			}
		})
		require.LessOrEqual(t, got, want, title)
	}
	body, err := msgpack.Marshal(map[string]any{"a": 1, "b": []int{1, 2, 3}})
	require.NoError(t, err)
	require.Zero(t, testing.AllocsPerRun(200, func() { _ = checkStructure(body) }), "guard")
}

func TestAReusedDecodingGivesTheSameResultsAsDecode(t *testing.T) {
	reg := NewRegistry()
	require.NoError(t, Register[note](reg, "note", PermissionStop))
	typ, err := reg.Named("note")
	require.NoError(t, err)
	d := typ.Decoding()
	require.Same(t, typ, d.Type())
	for _, text := range []string{"one", "panic", "two", "bad", "three"} {
		want, wantErr := typ.Decode(Scope{}, []byte(text))
		got, err := d.Decode(Scope{}, []byte(text))
		require.Equal(t, want, got, text)
		require.Equal(t, wantErr, err, text)
		if err == nil {
			require.Equal(t, note{text, "x"}, got, "no data from the previous message")
		}
	}
	_, err = d.Decode(Scope{Denied: PermissionStop}, []byte("one"))
	require.ErrorIs(t, err, ErrDenied)
	body := []byte("0123456789abcdef")
	require.LessOrEqual(t, testing.AllocsPerRun(200, func() {
		if _, err := d.Decode(Scope{}, body); err != nil {
			t.Fatal(err)
		}
	}), 3.0, "two strings and the message")
	basic, err := reg.Of("text")
	require.NoError(t, err)
	v, err := basic.Decoding().Decode(Scope{}, []byte("text"))
	require.NoError(t, err)
	require.Equal(t, "text", v)
}

// allocated returns how often f allocates, and how many bytes.
func allocated(f func()) (count, bytes int) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	f() // fills the pools
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.Mallocs - before.Mallocs), int(after.TotalAlloc - before.TotalAlloc)
}

func TestCollectionsOfStructsAllocateLittle(t *testing.T) {
	const n = 10_000
	list, byText, byNumber := listOf(n, newArticle), mapOf(n, textKey, newArticle), mapOf(n, numberKey, newArticle)
	for title, c := range map[string]struct {
		typ              *Type
		msg              any
		encoded, decoded int // most allocated bytes per element
	}{
		"a list":           {registered(t, list), list, 65, 70},
		"a map by strings": {registered(t, byText), byText, 150, 150},
		"a map by numbers": {registered(t, byNumber), byNumber, 140, 120},
	} {
		var body []byte
		var err error
		count, size := allocated(func() { body, err = c.typ.Append(Scope{}, nil, c.msg) })
		require.NoError(t, err)
		require.Less(t, count, 50, title)
		require.Less(t, size/n, c.encoded, title)
		count, size = allocated(func() { _, err = c.typ.Decode(Scope{}, body) })
		require.NoError(t, err)
		require.Less(t, count, n/6, title)
		require.Less(t, size/n, c.decoded, title)
	}
}

func TestAListOfInvalidElementsFailsBeforeItsMemoryIsAllocated(t *testing.T) {
	const n, elementSize = 100_000, 1024
	typ := registered(t, []generic[[elementSize]byte]{})
	for _, valid := range []int{0, 300} {
		body := slices.Concat(appendListLen(nil, n), bytes.Repeat([]byte{packedNil}, valid), bytes.Repeat([]byte{packedTrue}, n-valid))
		var err error
		_, size := allocated(func() { _, err = typ.Decode(Scope{}.WithDialect(DialectCurrent), body) })
		require.ErrorIs(t, err, ErrMalformed)
		require.Less(t, size, max(256, 10*valid)*elementSize)
	}
}
