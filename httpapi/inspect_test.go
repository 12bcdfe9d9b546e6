package httpapi_test

import (
	"context"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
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

type (
	// Card cleans a copy of itself, and wrappedCard puts such a copy into a map.
	Card        struct{ Number string }
	wrappedCard struct{ Number string }
	// cardHolder has an Inspect method of its own, which overlooks its embedded card.
	cardHolder struct {
		PIN string
		*Card
	}
	// hiddenAmount has no JSON of its own, but the result of its Inspect method has.
	hiddenAmount struct{ cents int }
	// endless returns a new value of its own type each time.
	endless struct{ Level int }
	// purse is a state whose Inspect method returns the value that purseContents has for its Cents.
	purse struct{ Cents int }
)

func (c Card) Inspect() any         { return Card{"*" + c.Number[len(c.Number)-1:]} }
func (wrappedCard) Inspect() any    { return map[string]wrappedCard{"card": {"*"}} }
func (h cardHolder) Inspect() any   { h.PIN = ""; return h }
func (a hiddenAmount) Inspect() any { return a.cents }
func (e endless) Inspect() any      { return []endless{{e.Level + 1}} }
func (p purse) Inspect() any        { return purseContents[p.Cents].shown }

var sharedCard = &Card{"4711"}

// purseContents lists results of Inspect with their JSON, which is empty if the request must fail.
var purseContents = []struct {
	shown any
	want  string
}{
	{nil, `null`},
	{Card{"4711"}, `{"Number":"*1"}`},
	{struct{ Main, Spare *Card }{Main: sharedCard}, `{"Main":{"Number":"*1"},"Spare":null}`},
	{map[string]any{"cards": []any{Card{"4711"}, sharedCard}}, `{"cards":[{"Number":"*1"},{"Number":"*1"}]}`},
	{[]any{wrappedCard{"4711"}, Voucher{"4711"}, &sealed{"4711"}, hiddenAmount{5}}, `[{"card":{"Number":"*"}},null,null,5]`},
	{[]cardHolder{{"4711", sharedCard}, {"4711", nil}}, `[{"PIN":"","Number":"*1"},{"PIN":""}]`},
	{struct {
		Card Card `json:",embed"`
	}{Card{"4711"}}, `{"Number":"*1"}`},
	{struct {
		Voucher Voucher `json:",embed"`
	}{Voucher{"4711"}}, ``},
	{[]any{sharedCard, opaqueAmount{5}}, ``},
	{opaqueAmount{5}, ``},
	{[]endless{{}}, ``},
}

type purses struct {
	persistence.Effects[purse, Fund]
}

func (b purses) Decide(_ purse, c FundCommand) persistence.Effect[purse, Fund] {
	return persistence.Reply(b.Persist(Fund{Cents: c.(Donate).Cents}), c.(Donate), 0)
}

func (purses) Evolve(_ purse, f Fund) purse { return purse{f.Cents} }

func TestARouteAppliesTheInspectMethodsWithinAStateThatHasOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all *troupe.Entities[FundCommand]
		node := troupetest.Start(t, func(n *troupe.Node) error {
			new(charity).startFunds(n) // registers the types
			all = troupe.Must(troupe.EventSourced(n, "purse", purses{}))
			reader := troupe.Must(troupe.NewReader[purse, Fund](n, all))
			return httpapi.Serve(n, config, func(api *httpapi.API) {
				httpapi.State(api, "GET /{id}", reader)
				httpapi.Live(api, "GET /{id}/live", reader, httpapi.Until(func(troupe.State[purse]) bool { return true }))
			})
		})
		for i, c := range purseContents {
			id := strconv.Itoa(i)
			_, err := actor.Call(t.Context(), all.Ref(id), Donate{Cents: i})
			require.NoError(t, err)
			got, live := node.Request("GET", "/"+id, ""), node.Request("GET", "/"+id+"/live", "")
			if c.want == "" {
				require.Equal(t, []int{500, 500}, []int{got.Status, live.Status}, "%T", c.shown)
				continue
			}
			require.Equal(t, "200 "+c.want, got.String())
			require.Contains(t, live.Body, "data: "+c.want+"\n")
		}
		require.Equal(t, "4711", sharedCard.Number, "the program's value must stay unchanged")
	})
}
