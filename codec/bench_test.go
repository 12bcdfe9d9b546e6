package codec

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// BenchmarkMsgpack encodes and decodes a message of medium size.
func BenchmarkMsgpack(b *testing.B) {
	type line struct {
		SKU   string
		Count int
		Price float64
	}
	type order struct {
		ID    int64 `msgpack:"id"`
		Who   string
		At    time.Time
		Lines []line
		Notes map[string]string
		More  *line
		Tags  []string `msgpack:"tags,omitempty"`
		Data  []byte
	}
	reg := NewRegistry()
	if err := Register[order](reg, "order"); err != nil {
		b.Fatal(err)
	}
	msg := any(order{
		ID: 1 << 40, Who: "somebody", At: time.Unix(1700000000, 5).UTC(), Lines: []line{{"a", 1, 2}, {"b", 300, 4}, {"c", 70000, 6}},
		Notes: map[string]string{"k": "v", "l": "w"}, More: &line{SKU: "z"}, Tags: []string{"x", "y"}, Data: make([]byte, 100),
	})
	s := Scope{Registry: reg}
	_, body, err := reg.Encode(s, nil, msg)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _, _ = reg.Encode(s, body[:0], msg)
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = reg.Decode(s, "order", body)
		}
	})
}

// BenchmarkFlat encodes and decodes a number and a short text.
func BenchmarkFlat(b *testing.B) {
	type flat struct {
		N    int64
		Text string
	}
	reg := NewRegistry()
	if err := Register[flat](reg, "flat"); err != nil {
		b.Fatal(err)
	}
	typ, err := reg.Named("flat")
	if err != nil {
		b.Fatal(err)
	}
	msg := any(flat{1000, "0123456789abcdef"})
	body, err := typ.Append(Scope{}, nil, msg)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = typ.Append(Scope{}, body[:0], msg)
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for d := typ.Decoding(); b.Loop(); {
			_, _ = d.Decode(Scope{}, body)
		}
	})
}

type (
	// article is a small struct, as in the lines of an order.
	article struct {
		ID    int32
		Name  string
		Count int32
		Paid  bool
	}
	// account has the kinds of fields that the states of entities have.
	account struct {
		Owner   string
		Opened  time.Time
		Balance struct{ Cents, Limit int64 }
		Note    string `msgpack:",omitempty"`
		Tags    []string
		Last    *article
	}
)

func newArticle(r *rand.Rand) article {
	return article{r.Int32N(1e6), fmt.Sprintf("article-%07d", r.IntN(1e7)), r.Int32N(100), r.IntN(2) == 0}
}

func newAccount(r *rand.Rand) account {
	a := account{Owner: fmt.Sprint("owner-", r.IntN(1e6)), Opened: time.Unix(r.Int64N(1<<31), 5).UTC(), Tags: []string{"new", "private"}}
	a.Balance.Cents, a.Last = r.Int64N(1e7), new(newArticle(r))
	return a
}

func listOf[E any](n int, elem func(*rand.Rand) E) []E {
	r, list := rand.New(rand.NewPCG(1, 2)), make([]E, n)
	for i := range list {
		list[i] = elem(r)
	}
	return list
}

func mapOf[K comparable, E any](n int, key func(int) K, elem func(*rand.Rand) E) map[K]E {
	m := map[K]E{}
	for i, e := range listOf(n, elem) {
		m[key(i)] = e
	}
	return m
}

func textKey(i int) string  { return fmt.Sprint("customer-", 7*i) }
func numberKey(i int) int64 { return 7 * int64(i) }

// registered returns the type of value in a new registry, without a practical limit on its size.
func registered[T any](t testing.TB, _ T) *Type {
	reg := NewRegistry()
	require.NoError(t, Register[T](reg, "value", MaxSize(1<<28)))
	typ, err := reg.Named("value")
	require.NoError(t, err)
	return typ
}

// BenchmarkCollections encodes and decodes lists and maps of structs. Each encoding starts with an
// empty buffer, as that of a snapshot does.
func BenchmarkCollections(b *testing.B) {
	for _, n := range []int{1000, 500_000} {
		benchmarkCollection(b, "structs", n, func() []article { return listOf(n, newArticle) })
		benchmarkCollection(b, "pointers", n, func() []*article { return listOf(n, func(r *rand.Rand) *article { return new(newArticle(r)) }) })
		benchmarkCollection(b, "accounts", n, func() []account { return listOf(n, newAccount) })
		benchmarkCollection(b, "by-text", n, func() map[string]article { return mapOf(n, textKey, newArticle) })
		benchmarkCollection(b, "by-number", n, func() map[int64]article { return mapOf(n, numberKey, newArticle) })
	}
}

func benchmarkCollection[T any](b *testing.B, name string, n int, create func() T) {
	b.Run(fmt.Sprint(name, "-", n), func(b *testing.B) {
		value := struct{ All T }{create()}
		typ, msg := registered(b, value), any(value)
		body, err := typ.Append(Scope{}, nil, msg)
		require.NoError(b, err)
		run := func(name string, f func()) {
			b.Run(name, func(b *testing.B) {
				b.ReportAllocs()
				b.SetBytes(int64(len(body)))
				for b.Loop() {
					f()
				}
			})
		}
		run("encode", func() { _, _ = typ.Append(Scope{}, nil, msg) })
		run("decode", func() { _, _ = typ.Decode(Scope{}, body) })
	})
}
