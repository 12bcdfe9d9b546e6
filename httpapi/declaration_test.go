package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// carrying is a command with a field of any type.
type carrying[T any] struct {
	actor.MessageOf[FundCommand]
	actor.Returns[int]
	Load T
}

type selfDecoding struct{ Lines []line }

func (*selfDecoding) UnmarshalJSON([]byte) error { return nil }

func routeCarrying[T any](pattern string, options ...httpapi.Option) func(*httpapi.API) {
	return func(api *httpapi.API) { httpapi.Command[carrying[T]](api, pattern, new(charity).funds, options...) }
}

func routeEcho[T any](api *httpapi.API) { httpapi.Func(api, "POST /x", echo[T]) }

func TestAWrongDeclarationNamesItsMistake(t *testing.T) {
	const post = "POST /x/{id}"
	state := func(pattern string, options ...httpapi.Option) func(*httpapi.API) {
		return func(api *httpapi.API) { httpapi.State(api, pattern, new(charity).reader, options...) }
	}
	live := func(options ...httpapi.Option) func(*httpapi.API) {
		return func(api *httpapi.API) { httpapi.Live(api, "GET /x/{id}", new(charity).reader, options...) }
	}
	wholeState := httpapi.View(func(_ *http.Request, f Fund) (string, error) { return f.PIN, nil })
	type (
		misspelt struct {
			A string `path:"a"`
		}
		badTag struct {
			A int `minimum:"one"`
		}
		password struct {
			A string `writeOnly:"true"`
		}
		login struct {
			Identity `writeOnly:"true"`
		}
		unusedKey struct {
			carrying[int]
			Key string `header:"Idempotency-Key"`
		}
		session struct {
			A string `cookie:"a"`
		}
		day struct {
			A time.Time `format:"date"`
		}
		quoted struct {
			A int `json:",string" minimum:"1"`
		}
	)
	for _, c := range []struct {
		mistake string
		declare func(*httpapi.API)
	}{
		{".Load holds a ref", routeCarrying[actor.PID](post)},
		{".Load.To holds a ref", routeCarrying[map[string][]*struct{ To actor.Ref[int] }](post)},
		{"holds a ref", routeCarrying[actor.Responder[int]](post)},
		{"holds a ref", routeCarrying[actor.Addressable](post)},
		{"holds a ref", routeCarrying[stream.Source[int]](post)},
		{"holds a ref", routeEcho[struct{ To actor.PID }]},
		{"no JSON form", routeCarrying[func()](post)},
		{"as keys", routeCarrying[map[float64]int](post)},
		{"interface fmt.Stringer", routeCarrying[fmt.Stringer](post)},
		{"can't be a query parameter", routeCarrying[Identity]("GET /x/{id}")},
		{"want GET, POST", routeCarrying[int]("/x/{id}")},
		{"ends with a slash", routeCarrying[int]("POST /x/{id}/")},
		{"bad wildcard", routeCarrying[int]("POST /x{id}")},
		{"exactly one wildcard", routeCarrying[int]("POST /x")},
		{"exactly one wildcard", routeCarrying[int]("POST /x/{a}/{b}")},
		{"conflicts with", routeCarrying[int]("POST /funds/{name}")},
		{"another route has the name", routeCarrying[int](post, httpapi.Doc("post-funds-by-id", ""))},
		{"no exported field", routeCarrying[int](post, httpapi.Set("load", userOf))},
		{"the field is a int", routeCarrying[int](post, httpapi.Set("Load", userOf))},
		{"Authorize is nil", routeCarrying[int](post, httpapi.Authorize(nil))},
		{"zero value", routeCarrying[int](post, httpapi.Option{})},
		{"want 200 to 204", routeCarrying[int](post, httpapi.Status(404))},
		{"but receives a int", routeCarrying[int](post, wholeState)},
		{"result of the state's Inspect method", state("GET /x/{id}", wholeState)},
		{"method GET", state(post)},
		{"option ETag", routeCarrying[int](post, httpapi.ETag())},
		{"option ETag", live(httpapi.ETag())},
		{"in middleware", live(constantHeader("Link", ""))},
		{"invalid name", routeCarrying[int](post, constantHeader("Location:", ""))},
		{"sets the header content-type itself", routeCarrying[int](post, constantHeader("content-type", ""))},
		{"sets the header ETag itself", state("GET /x/{id}", httpapi.ETag(), constantHeader("ETag", ""))},
		{"Header takes a httpapi_test.Fund", state("GET /x/{id}", httpapi.Header("Link", func(*http.Request, Fund) (string, error) { return "", nil }))},
		{"no input for the option Check", state("GET /x/{id}", ownCustomer)},
		{"Check takes a httpapi_test.ofCustomer", routeCarrying[int](post, ownCustomer)},
		{"Credentials of DocSecurity", routeCarrying[int](post, httpapi.DocSecurity(httpapi.Credentials{}))},
		{"Credentials of DocSecurity", routeCarrying[int](post, httpapi.DocSecurity(httpapi.Credentials{Header: "X-Key: 1"}))},
		{"names no error of Config.Statuses", routeCarrying[int](post, httpapi.DocErrors(troupe.NamedError("test.SoldOut.v1", errSoldOut)))},
		{"names no error of Config.Statuses", routeCarrying[int](post, httpapi.DocErrors(troupe.Named[Fund]("test.Fund.v1")))},
		{"remove the option Until", state("GET /x/{id}", untilDissolved)},
		{"but the state is a httpapi_test.Fund", live(httpapi.Until(func(troupe.State[PublicFund]) bool { return true }))},
		{"isn't read from the wildcard", routeCarrying[int]("POST /x/{load}")},
		{"would take effect twice", func(api *httpapi.API) { httpapi.Command[unusedKey](api, post, new(charity).funds) }},
		{"panics for a command with unset fields", routeEcho[scoped]},
		{"isn't read from the wildcard", func(api *httpapi.API) { httpapi.Func(api, "GET /x/{user}", echo[Identity]) }},
		{"in a nested struct", routeCarrying[misspelt](post)},
		{"can't be validated or protected", routeCarrying[[]selfDecoding](post)},
		{"no tag cookie", routeEcho[session]},
		{"only the format date-time", routeEcho[day]},
		{"use a struct", routeEcho[[]int]},
		{"decodes itself", routeEcho[struct{ time.Time }]},
		{"unexported type", routeEcho[struct{ *stamped }]},
		{"differ only in case", routeEcho[struct{ Key, KEY string }]},
		{"no wildcard {a}", routeEcho[misspelt]},
		{"minimum", routeEcho[badTag]},
		{"writeOnly", routeEcho[password]},
		{"writeOnly field User", routeEcho[login]},
		{"tag minimum has no effect", routeEcho[quoted]},
	} {
		_, err := httpapi.Describe(config, func(api *httpapi.API) { new(charity).routes(api); c.declare(api) })()
		require.ErrorContains(t, err, c.mistake, c.mistake)
		require.Regexp(t, `^route "`, err.Error())
	}
}

func TestAWrongConfigIsRefused(t *testing.T) {
	for mistake, cfg := range map[string]httpapi.Config{
		"BodyMax": {BodyMax: -1}, "want a struct type": {SchemaNames: map[reflect.Type]string{reflect.TypeFor[Fund](): "A fund"}},
		"give both":           {SchemaNames: map[reflect.Type]string{reflect.TypeFor[Fund](): "A", reflect.TypeFor[Donate](): "AInput"}},
		"begins with a slash": {DocumentPath: "api.json"},
		"400 to 599":          {Statuses: troupe.Statuses{errUnwelcome: 200}}, "another Config.DocumentPath": {DocumentPath: "/funds/{x}"},
	} {
		_, err := httpapi.Describe(cfg, new(charity).routes)()
		require.ErrorContains(t, err, mistake)
	}
}

// doubler answers with twice the number in its request.
type doubler struct{}

func (doubler) Receive(ctx *actor.Context, command FundCommand) {
	request := command.(carrying[int])
	actor.Reply(ctx, request, 2*request.Load)
}

func TestRoutesShareAMuxWithHandlersAndMiddleware(t *testing.T) {
	type tenantKey struct{}
	node := troupetest.Start(t, func(n *troupe.Node) error {
		require.ErrorContains(t, httpapi.Serve(n, config, new(charity).routes), "start the component before")
		troupe.MustSucceed(n.Register(troupe.Named[carrying[int]]("test.Double.v1")))
		newDoubler := func() actor.Receiver[FundCommand] { return doubler{} }
		mux := http.NewServeMux()
		mux.HandleFunc("GET /plain", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "plain") })
		troupe.MustSucceed(httpapi.Mount(n, mux, httpapi.Config{DocumentPath: troupe.None}, func(api *httpapi.API) {
			httpapi.Call[carrying[int]](api, "GET /one", troupe.Must(troupe.Singleton(n, "one", newDoubler)))
			httpapi.Call[carrying[int]](api, "POST /any", troupe.Must(troupe.Workers(n, "any", "", newDoubler)))
			httpapi.Func(api, "GET /{$}", func(ctx context.Context, _ struct{}) (any, error) { return ctx.Value(tenantKey{}), nil })
		}))
		return n.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), tenantKey{}, "north")))
		}))
	})
	require.Equal(t, "200 4", node.Request("GET", "/one?Load=2", "").String())
	require.Equal(t, "200 6", node.Request("POST", "/any", `{"load":3}`).String())
	require.Equal(t, `200 "north"`, node.Request("GET", "/", "").String())
	require.Equal(t, "200 plain", node.Request("GET", "/plain", "").String())
	require.Equal(t, 404, node.Request("GET", "/openapi.json", "").Status)
}
