package httpapi_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestAKeyThatIsReusedForAnotherRequestGets409(t *testing.T) {
	type gift struct {
		Key   string `header:"Idempotency-Key"`
		Cents int
	}
	node := troupetest.Start(t, func(n *troupe.Node) error {
		c := new(charity)
		c.startFunds(n)
		one := troupe.Must(troupe.DurableStateSingleton(n, "one", Funds{decisions: &c.decisions}))
		return httpapi.Serve(n, config, func(api *httpapi.API) {
			c.routes(api)
			httpapi.Call[Donate](api, "POST /one", one, httpapi.Idempotent())
			httpapi.Func(api, "POST /gifts", func(ctx context.Context, g gift) (int, error) {
				return actor.Call[FundCommand, int](ctx, c.funds.Ref("b"), Donate{Cents: g.Cents, Token: g.Key})
			})
		})
	})
	first := node.WithHeader(key, "k1")
	paths := map[string]httpapi.Outcome{"/funds/a": httpapi.OutcomeNotDone, "/one": httpapi.OutcomeNotDone, "/gifts": ""}
	for range 2 {
		for path, outcome := range paths {
			require.Equal(t, "200 5", first.Request("POST", path, `{"cents":5}`).String())
			problem := requireProblem(t, first.Request("POST", path, `{"cents":500}`), 409, "different request")
			require.Equal(t, "troupe.KeyConflict", problem.Code)
			require.Equal(t, outcome, problem.Outcome, path)
			require.False(t, problem.Retryable)
		}
		node.Restart()
	}
	requireProblem(t, first.WithHeader("User", "ada").Request("POST", "/funds/a/signed", `{"cents":5}`), 409, "different request")
	for path := range paths {
		require.Equal(t, "200 6", node.WithHeader(key, "k2").Request("POST", path, `{"cents":1}`).String())
	}
}

type (
	// keyed makes an input identified. Its method has a pointer receiver.
	keyed struct {
		Key string `header:"Idempotency-Key"`
	}
	Attempt struct{ Try int }
	item    struct {
		Count int    `default:"1"`
		Seen  string `troupe:"varies"`
		Code  string `format:"password"`
	}
	// amount keeps its value in an unexported field, which points to itself too.
	amount struct {
		cents int
		self  *amount
	}
	// card prints a secret along with its other field.
	card struct {
		Holder string
		CVC    string `writeOnly:"true"`
	}
	passphrase string
	everything struct {
		keyed
		Attempt `troupe:"varies"`
		Month   int      `path:"month"`
		Tags    []string `query:"tag"`
		Trace   string   `header:"Trace"`
		Stamp   string
		Cents   int64
		Share   float64
		Limit   *int
		Page    int `default:"10"`
		At      time.Time
		Address netip.Addr
		Items   []item
		Main    item
		Counts  map[string]int
		Any     any
		Raw     json.RawMessage
		Bytes   []byte
		Amount  amount
		Card    card
		Phrases []passphrase
	}
)

func (k *keyed) CommandID() persistence.CommandID { return persistence.CommandID{Key: k.Key} }

func (a *amount) UnmarshalText(text []byte) (err error) {
	a.self = a
	a.cents, err = strconv.Atoi(string(text))
	return err
}

func (c *card) UnmarshalText(text []byte) error {
	c.Holder, c.CVC, _ = strings.Cut(string(text), "/")
	return nil
}

func (c card) MarshalText() ([]byte, error) { return []byte(c.Holder + "/" + c.CVC), nil }

func (passphrase) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, Format: "password"}
}

// digestOf responds with the metadata that an entity would receive.
func digestOf[In any](ctx context.Context, _ In) (string, error) {
	return actor.MetadataOf(ctx).Get("troupe.request"), nil
}

// digests returns a function that posts a request with a key, and returns its digest. Each request has
// another header Trace.
func digests(t *testing.T, declare func(*httpapi.API)) func(target, body string) string {
	node := serve(t, httpapi.Config{}, declare)
	return func(target, body string) string {
		got := node.WithHeader(key, "k").WithHeader("Trace", rand.Text()).Request("POST", target, body)
		require.Equal(t, 200, got.Status, got.Body)
		require.NotEqual(t, `""`, got.Body)
		return got.Body
	}
}

func TestRequestsDifferOnlyInWhatTheClientAsksFor(t *testing.T) {
	digest := digests(t, func(api *httpapi.API) {
		api = api.With(httpapi.Set("Stamp", func(*http.Request) (string, error) { return rand.Text(), nil }))
		httpapi.Func(api, "POST /in/{id}/{month}", digestOf[everything])
		httpapi.Func(api, "POST /out/{id}/{month}", digestOf[everything])
	})
	// The requests in a row are the same, and differ from those in all other rows.
	seen := map[string]string{}
	for _, row := range [][]string{
		{``, `{}`, `{"cents":0,"share":-0.0,"limit":null,"page":10,"items":[],"counts":{},"at":"0001-01-01T00:00:00Z"}`, `{"try":2}`,
			`{"phrases":["a"]}`, `/in/a/03`, `/in/%61/3?unknown=1`},
		{`/out/a/3`}, {`/in/b/3`}, {`/in/a/4`}, {`/in/a/3?tag=a`}, {`/in/a/3?tag=a&tag=b`}, {`/in/a/3?tag=a,b`}, {`/in/a/3?tag=`},
		{`{"cents":100,"share":0.5}`, `{ "Share": 5e-1, "CENTS": 1.0e2 }`}, {`{"cents":100}`}, {`{"cents":-100}`}, {`{"share":100}`},
		{`{"cents":9007199254740992}`}, {`{"cents":9007199254740993}`}, {`{"limit":0}`}, {`{"page":0}`},
		{`{"at":"2030-01-31T12:00:00Z"}`, `{"at":"2030-01-31 13:00:00.000+01"}`}, {`{"at":"2030-01-31T12:00:01Z"}`},
		{`{"address":"::a"}`, `{"address":"0::A"}`}, {`{"address":"::b"}`},
		{`{"items":[{}]}`, `{"items":[{"count":1,"seen":"now","code":"1234"}]}`}, {`{"items":[{},{}]}`}, {`{"items":[{"count":0}]}`},
		{`{"items":[{"count":2},{}]}`}, {`{"items":[{},{"count":2}]}`}, {`{"main":{}}`, `{"main":{"seen":"now"}}`},
		{`{"counts":{"a":1,"b":2}}`, `{"counts":{"b":2,"a":1}}`}, {`{"counts":{"a":0}}`}, {`{"counts":{"A":0}}`},
		{`{"any":0}`}, {`{"any":false}`}, {`{"any":"0"}`}, {`{"any":{"a":null}}`}, {`{"any":{"a":1,"b":[2]}}`, `{"any":{"b":[2.0],"a":1}}`},
		{`{"raw":{"a":1,"b":"c"}}`, `{"raw":{ "b":"\u0063", "a":1.0 }}`}, {`{"raw":{"a":2,"b":"c"}}`}, {`{"bytes":"YQ=="}`}, {`{"bytes":"Yg=="}`},
		{`{"amount":"1"}`, `{"amount":"01"}`}, {`{"amount":"2"}`}, {`{"card":"ada/1"}`, `{"card":"ada/2"}`}, {`{"card":"bert/1"}`},
	} {
		var first string
		for i, request := range row {
			target, body := "/in/a/3", request
			if strings.HasPrefix(request, "/") {
				target, body = request, ""
			}
			if i == 0 {
				first = digest(target, body)
			}
			require.Equal(t, first, digest(target, body), "%s differs from %s", request, row[0])
		}
		require.NotContains(t, seen, first, "%s equals %s", row[0], seen[first])
		seen[first] = row[0]
	}
}

func TestARetryMatchesAfterTheProgramWasEdited(t *testing.T) {
	type (
		Line   struct{ Count int }
		before struct {
			keyed
			Cents int
			Lines []Line
		}
		Payment struct {
			Amount *float64 `json:"cents"`
		}
		after struct {
			Lines []struct {
				Unit  string `default:"piece"`
				Count uint8
			} `json:"lines"`
			keyed
			Payment
			Currency string `default:"EUR"`
			Due      time.Time
			Dry      bool `query:"dry"`
		}
	)
	const body = `{"cents":5,"lines":[{"count":2}]}`
	old := digests(t, func(api *httpapi.API) { httpapi.Func(api, "POST /x/{id}", digestOf[before]) })("/x/a", body)
	require.Equal(t, old, digests(t, func(api *httpapi.API) { httpapi.Func(api, "POST /x/{name}", digestOf[*after]) })("/x/a", body))

	// Entities store digests, so every release must build this text.
	ctx := persistence.WithRequest(t.Context(), persistence.CommandID{Key: "k"}, []byte(`POST /x/{} "a" {"cents":5e0,"lines":[{"count":2e0,},],}`))
	require.Equal(t, strconv.Quote(actor.MetadataOf(ctx).Get("troupe.request")), old)
}

func TestARequestWithoutAKeyHasNoDigest(t *testing.T) {
	node := serve(t, httpapi.Config{}, func(api *httpapi.API) { httpapi.Func(api, "POST /x", digestOf[keyed]) })
	require.Equal(t, `200 ""`, node.Request("POST", "/x", "").String())
}

func TestAWriteIsRefusedIfItsConditionWouldBeIgnored(t *testing.T) {
	type conditional struct {
		Tag string `header:"If-Match"`
	}
	node, c := start(t, func(c *charity, api *httpapi.API) {
		httpapi.Func(api, "PUT /own", echo[conditional])
		httpapi.State(api, "GET /tagged/{id}", c.reader, httpapi.ETag(), httpapi.ShowInitial())
	})
	tag := node.Request("GET", "/tagged/a", "").Header.Get("ETag")
	for _, condition := range []string{tag, "W/" + tag, `"1", ` + tag} {
		requireProblem(t, node.WithHeader("If-Match", condition).Request("PUT", "/funds/a/pin", `{}`), 400, "can't evaluate the header If-Match")
	}
	require.Zero(t, c.decisions.Load())
	require.Equal(t, 200, node.WithHeader("If-Match", tag).Request("PUT", "/own", "").Status)
	require.Equal(t, 200, node.WithHeader("If-Match", `"7"`).Request("PUT", "/funds/a/pin", `{}`).Status, "middleware may evaluate its own tags")
}
