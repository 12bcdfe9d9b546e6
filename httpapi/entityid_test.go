package httpapi_test

import (
	"encoding/json"
	"errors"
	"math/big"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// addressed is a command with a field that the wildcard {id} fills.
type addressed[T any] struct {
	actor.MessageOf[FundCommand]
	actor.Returns[int]
	ID T `path:"id"`
}

// These commands have an id with a format.
type (
	request     = carrying[int]
	uuidRequest struct {
		request
		ID *string `path:"id" format:"uuid"`
	}
	emailRequest struct {
		request
		ID string `path:"id" format:"email"`
	}
	hostRequest struct {
		request
		ID string `path:"id" format:"hostname"`
	}
	ipRequest struct {
		request
		ID string `path:"id" format:"ip"`
	}
	timeRequest struct {
		request
		ID string `path:"id" format:"date-time"`
	}
	secretRequest struct {
		request
		ID plate `path:"id" writeOnly:"true"`
	}
)

// These types of ids decode themselves.
type (
	plate    string              // decodes its text in capital letters
	prefixed string              // loses its prefix, so it can't decode what it prints
	shade    int                 // has no method that prints it
	instant  struct{ time.Time } // has the methods of time.Time
	weekday  struct{ time.Time } // decodes a date, but prints a whole time
	calendar struct{ day time.Time }
)

func (p *plate) UnmarshalText(text []byte) error {
	*p = plate(strings.ToUpper(string(text)))
	return nil
}

func (p plate) MarshalText() ([]byte, error)    { return []byte(p), nil }
func (p prefixed) MarshalText() ([]byte, error) { return []byte(p), nil }

func (p *prefixed) UnmarshalText(text []byte) error {
	rest, ok := strings.CutPrefix(string(text), "no-")
	*p = prefixed(rest)
	if !ok {
		return errors.New("want the prefix no-")
	}
	return nil
}

func (s *shade) UnmarshalText(text []byte) error { *s = shade(len(text)); return nil }

func (w *weekday) UnmarshalJSON(data []byte) (err error) {
	w.Time, err = time.Parse(`"2006-01-02"`, string(data))
	return err
}

func (c *calendar) UnmarshalText(text []byte) (err error) {
	c.day, err = time.Parse("2006-1-2", string(text))
	return err
}

func (c calendar) MarshalText() ([]byte, error) { return c.day.AppendFormat(nil, time.DateOnly), nil }

// acknowledger answers every request with 1.
type acknowledger struct{}

func (acknowledger) Receive(ctx *actor.Context, _ FundCommand) { ctx.Sender().Tell(1) }

func routeCommand[C actor.RequestOf[FundCommand, int]](pattern string, options ...httpapi.Option) func(*httpapi.API) {
	return func(api *httpapi.API) { httpapi.Command[C](api, pattern, new(charity).funds, options...) }
}

var idAsItIs = httpapi.ID(func(r *http.Request) (string, error) { return r.PathValue("id"), nil })

func TestTheIDMustBeTheFirstWildcard(t *testing.T) {
	_, err := httpapi.Describe(config, routeCommand[addressed[string]]("PUT /tenants/{id}/carts/{cart}"))()
	require.ErrorContains(t, err, `all values of {id} would share one entity: add the option ID`)
	require.ErrorContains(t, err, `r.PathValue("cart")`)
	for _, declare := range []func(*httpapi.API){
		routeCommand[addressed[string]]("PUT /tenants/{id}/carts/{cart}", idAsItIs),
		routeCommand[addressed[string]]("PUT /carts/{cart}/items/{id}"),
		routeCommand[addressed[float64]]("PUT /carts/{cart}/weights/{id}"), // this field isn't the entity's id
	} {
		_, err := httpapi.Describe(config, declare)()
		require.NoError(t, err)
	}
}

func TestAnIDWithoutAStandardSpellingNeedsTheOptionID(t *testing.T) {
	type (
		price     float32
		routeWith = func(string, ...httpapi.Option) func(*httpapi.API)
	)
	for mistake, routes := range map[string][]routeWith{
		"has several spellings": {
			routeCommand[addressed[time.Time]], routeCommand[addressed[*time.Time]], routeCommand[addressed[instant]], routeCommand[timeRequest],
			routeCommand[addressed[float64]], routeCommand[addressed[*price]], routeCommand[addressed[json.Number]], routeCommand[addressed[bool]],
		},
		"doesn't print the text that it decodes": {routeCommand[addressed[shade]], routeCommand[addressed[weekday]]},
	} {
		for i, route := range routes {
			_, err := httpapi.Describe(config, route("PUT /x/{id}"))()
			require.ErrorContains(t, err, mistake, i)
			_, err = httpapi.Describe(config, route("PUT /x/{id}", idAsItIs))()
			require.NoError(t, err)
		}
	}
}

// serveIDs serves a route whose id fills a field of C, and one for the same entities whose id doesn't.
func serveIDs[C actor.RequestOf[FundCommand, int]](t *testing.T) *troupetest.Node {
	return troupetest.Start(t, func(n *troupe.Node) error {
		all := troupe.Must(troupe.Sharded(n, "seat", func(*troupe.Entity) actor.Receiver[FundCommand] { return acknowledger{} }))
		troupe.MustSucceed(n.Register(troupe.Named[C]("test.Typed.v1"), troupe.Named[request]("test.Untyped.v1")))
		return httpapi.Serve(n, httpapi.Config{}, func(api *httpapi.API) {
			httpapi.Command[request](api, "PUT /untyped/{id}", all)
			httpapi.Command[C](api, "PUT /typed/{id}", all)
			httpapi.Command[C](api, "PUT /computed/{id}", all, idAsItIs)
		})
	})
}

func TestAnIDHasOneSpelling(t *testing.T) {
	capitals := strings.ToUpper(someUUID)
	for name, c := range map[string]struct {
		serve            func(*testing.T) *troupetest.Node
		standard, others []string
		advice           string
	}{
		"an integer":      {serveIDs[addressed[*int]], []string{"7", "0", "-70"}, []string{"07", "00", "7.0", "7e0", "-0", " 7", "7\n"}, "shortest form"},
		"a plain string":  {serveIDs[addressed[string]], []string{"07 ", capitals}, nil, ""},
		"a UUID":          {serveIDs[uuidRequest], []string{someUUID}, []string{capitals}, someUUID},
		"an alternative":  {serveIDs[addressed[reference]], []string{someUUID, "ADA"}, []string{capitals}, someUUID},
		"an address":      {serveIDs[emailRequest], []string{"Ada@b.c"}, []string{"Ada@b.c ", "Ada@B.c"}, `"Ada@b.c"`},
		"a host":          {serveIDs[hostRequest], []string{"a.b"}, []string{"A.b"}, `"a.b"`},
		"an IP address":   {serveIDs[ipRequest], []string{"::a", "192.0.2.1"}, []string{"0::a", "::A"}, `"::a"`},
		"a text method":   {serveIDs[addressed[*netip.Addr]], []string{"::a"}, []string{"0::a", "::A"}, `"::a"`},
		"a JSON method":   {serveIDs[addressed[*big.Int]], []string{"16"}, []string{" 16"}, `"16"`},
		"a string's type": {serveIDs[addressed[plate]], []string{"AB1"}, []string{"ab1"}, `"AB1"`},
		"a date's type":   {serveIDs[addressed[calendar]], []string{"2030-01-02"}, []string{"2030-1-2"}, `"2030-01-02"`},
		"bytes":           {serveIDs[addressed[[]byte]], []string{"YQ=="}, []string{"YR=="}, `"YQ=="`},
		"a secret":        {serveIDs[secretRequest], []string{"AB1"}, []string{"ab1"}, "its standard spelling"},
	} {
		t.Run(name, func(t *testing.T) {
			node := c.serve(t)
			for _, route := range []string{"/typed/", "/untyped/"} {
				for _, id := range c.standard {
					require.Equal(t, "200 1", node.Request("PUT", route+url.PathEscape(id), "").String(), id)
				}
				for _, id := range c.others {
					requireProblem(t, node.Request("PUT", route+url.PathEscape(id), ""), 400, c.advice)
					require.Equal(t, "200 1", node.Request("PUT", "/computed/"+url.PathEscape(id), "").String(), id)
				}
			}
			require.Equal(t, "200 1", node.Request("PUT", "/untyped/_", "").String(), "a text that is no value of the field")
		})
	}
}

func TestATypeThatMisprintsItsIDsIsTheServersMistake(t *testing.T) {
	requireProblem(t, serveIDs[addressed[prefixed]](t).Request("PUT", "/typed/no-1", ""), 500, "internal error")
}

func TestReadsRequireTheSpellingOfTheCommands(t *testing.T) {
	node, _ := start(t, func(c *charity, api *httpapi.API) { httpapi.Command[uuidRequest](api, "PUT /funds/{id}", c.funds) })
	for _, id := range []string{strings.ToUpper(someUUID), strings.ReplaceAll(someUUID, "-", ""), "urn:uuid:" + someUUID} {
		requireProblem(t, node.Request("GET", "/funds/"+id, ""), 400, someUUID)
		requireProblem(t, node.Request("GET", "/funds/"+id+"/live", ""), 400, someUUID)
	}
	requireProblem(t, node.Request("GET", "/funds/"+someUUID, ""), 404, "not found")
	require.Contains(t, node.Request("GET", "/openapi.json", "").Body, "A UUID must be in lower case")
}
