package fields_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/fields"
)

type (
	terms struct{ Terms, Discount int }
	// embeddedTerms and namedTerms differ only in the option embed.
	embeddedTerms struct {
		Count int
		Terms terms `json:",embed"`
	}
	namedTerms struct {
		Count int
		Terms terms
	}
)

func jsonScope[T any](t *testing.T) codec.Scope {
	s := codec.Scope{Registry: codec.NewRegistry()}
	require.NoError(t, codec.Register[T](s.Registry, "state", codec.WithSerializer(codec.JSON{})))
	return s
}

// keptInJSON returns what a release with the type T stores for the state next, if stored was there before.
func keptInJSON[T any](t *testing.T, stored, next string) string {
	var index fields.Index
	merged, dropped, err := index.KeepUnknown(jsonScope[T](t), "state", []byte(stored+"\n"), []byte(next), 1<<20)
	require.NoError(t, err)
	require.Empty(t, dropped)
	return string(merged)
}

func TestUnknownFieldsFollowTheTagOptionsOfJSON(t *testing.T) {
	t.Run("the fields of an embedded struct are known", func(t *testing.T) {
		const next = `[{"Count":2,"Terms":1,"Discount":20}]`
		require.JSONEq(t, next, keptInJSON[[]embeddedTerms](t, `[{"Count":1,"Terms":1,"Discount":20}]`, next))
	})
	t.Run("an entry of an embedded map can be removed, and keeps its own unknown fields", func(t *testing.T) {
		type regions struct {
			Count int
			Other map[string]struct{ ID, Cents int } `json:",embed"`
		}
		require.JSONEq(t, `{"Count":2,"north":{"ID":1,"Cents":6,"New":true}}`, keptInJSON[regions](t,
			`{"Count":1,"north":{"ID":1,"Cents":5,"New":true},"south":{"ID":2,"Cents":5}}`, `{"Count":2,"north":{"ID":1,"Cents":6}}`))
	})
	t.Run("a strict field doesn't match another letter case", func(t *testing.T) {
		type strict struct {
			Count int `json:"count,case:strict"`
		}
		require.JSONEq(t, `{"count":2,"Count":7}`, keptInJSON[strict](t, `{"count":1,"Count":7}`, `{"count":2}`))
	})
}

// Snapshots of earlier releases list an embedded struct as if it had a name, and must stay valid.
func TestTheOptionEmbedDoesNotChangeTheListingOfASnapshot(t *testing.T) {
	var index fields.Index
	embedded, payload := jsonScope[embeddedTerms](t), []byte(`{"Count":1,"Terms":1,"Discount":20}`)
	listed := index.List(jsonScope[namedTerms](t).Registry, "state", nil)
	require.Equal(t, listed, index.List(embedded.Registry, "state", payload))

	type later struct {
		Count, Added int
		Terms        terms
	}
	require.Empty(t, index.Lacking(embedded, "state", payload, nil, index.List(jsonScope[later](t).Registry, "state", nil)))
	type earlier struct {
		Count int
		Terms struct{ Terms int } `json:",embed"`
	}
	lacking := index.Lacking(embedded, "state", payload, nil, index.List(jsonScope[earlier](t).Registry, "state", nil))
	require.Equal(t, "Terms.Discount of state", lacking.String())
}
