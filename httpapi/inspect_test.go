package httpapi_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	// Voucher has an Inspect method, like Fund.
	Voucher struct{ Code string }
	// sealed has an Inspect method, and a marshaler that needs an addressable value.
	sealed struct{ PIN string }
	// fundTree is a recursive type without a Fund.
	fundTree struct{ Branches []fundTree }
)

func (Voucher) Inspect() any                 { return nil }
func (sealed) Inspect() any                  { return nil }
func (*sealed) MarshalJSON() ([]byte, error) { return []byte(`"sealed"`), nil }

// serveResult returns the response of a route whose function returns result, or the error of its
// declaration.
func serveResult[T any](t *testing.T, result T, options ...httpapi.Option) (got troupetest.Response, refused error) {
	n := troupetest.Start(t, func(n *troupe.Node) error {
		refused = httpapi.Serve(n, config, func(api *httpapi.API) {
			httpapi.Func(api, "GET /result", func(context.Context, struct{}) (T, error) { return result, nil }, options...)
		})
		return nil
	})
	if refused != nil {
		return got, refused
	}
	return n.Request("GET", "/result", ""), nil
}

func refusalOf[T any](t *testing.T) error {
	_, err := serveResult(t, *new(T))
	return err
}

func TestARouteThatWouldIgnoreAnInspectMethodIsRefused(t *testing.T) {
	for title, refusal := range map[string]func(*testing.T) error{
		"the result":       refusalOf[Fund],
		"an item":          refusalOf[struct{ Funds [][1]*Fund }],
		"a value of a map": refusalOf[map[string]Voucher],
		"two embedded structs": refusalOf[struct {
			Fund
			Voucher
		}],
		"a marshaler that encoding/json would skip": refusalOf[map[string]sealed],
		"an interface with the method":              refusalOf[[]interface{ Inspect() any }],
	} {
		inVirtualTime(t, title, func(t *testing.T) {
			require.ErrorContains(t, refusal(t), "has an Inspect method, which a route applies only to a whole state: add a SharedView")
		})
	}
}

func TestARouteMayHaveAnInspectMethodThatHidesNothingOfItsResponse(t *testing.T) {
	for title, refusal := range map[string]func(*testing.T) error{
		"an omitted field": refusalOf[struct {
			Fund Fund `json:"-"`
			fund Fund
		}],
		"a marshaler":      refusalOf[[]sealed],
		"a recursive type": refusalOf[fundTree],
	} {
		inVirtualTime(t, title, func(t *testing.T) { require.NoError(t, refusal(t)) })
	}
	inVirtualTime(t, "a view", func(t *testing.T) {
		got, err := serveResult(t, Voucher{"new"}, httpapi.SharedView(func(v Voucher) (Voucher, error) { return v, nil }))
		require.NoError(t, err)
		require.Equal(t, `200 {"Code":"new"}`, got.String())
	})
	inVirtualTime(t, "no content", func(t *testing.T) {
		_, err := serveResult(t, Voucher{"new"}, httpapi.Status(http.StatusNoContent))
		require.NoError(t, err)
	})
}

func TestAResponseFailsIfAnInterfaceHoldsAValueWithAnInspectMethod(t *testing.T) {
	for title, c := range map[string]struct {
		result any
		status int
	}{
		"the result":     {Fund{PIN: "4711"}, http.StatusInternalServerError},
		"a nested value": {map[string]any{"funds": []any{1, &Fund{PIN: "4711"}}}, http.StatusInternalServerError},
		"a marshaler that encoding/json would skip": {[]any{sealed{"4711"}}, http.StatusInternalServerError},
		"a marshaler":  {[]any{&sealed{"4711"}}, http.StatusOK},
		"other values": {[]any{nil, (*Fund)(nil), PublicFund{}}, http.StatusOK},
	} {
		inVirtualTime(t, title, func(t *testing.T) {
			got, err := serveResult(t, c.result)
			require.NoError(t, err)
			require.Equal(t, c.status, got.Status)
			require.NotContains(t, got.Body, "4711")
		})
	}
}

func inVirtualTime(t *testing.T, title string, test func(*testing.T)) {
	t.Run(title, func(t *testing.T) { synctest.Test(t, test) })
}
