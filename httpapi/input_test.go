package httpapi_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

func TestABadRequestNamesItsCauseAndReachesNoEntity(t *testing.T) {
	node, c := start(t, nil)
	for _, bad := range []struct {
		id, body string
		status   int
		cause    string
	}{
		{"a", `{"cents":`, 400, "malformed JSON"},
		{"a", `{"cents":1} {}`, 400, "malformed JSON at byte 13"},
		{"a", `cents=1`, 400, "malformed JSON"},
		{"a", "{\"cents\":1,\"token\":\"\xff\"}", 400, "UTF-8"},
		{"a", `{"cents":2,"cents":1}`, 422, "occurs twice"},
		{"a", `{"cents":1,"CENTS":-1}`, 422, "body.CENTS: the field occurs twice"},
		{"a", `{"cents":1,"sents":1}`, 422, "body.sents: unknown field; the known fields are [cents token]"},
		{"a", `{"cents":1,"donor":"eve"}`, 422, "body.donor: unknown field"},
		{"a", `{"cents":1,"DoNoR":"eve"}`, 422, "unknown field"},
		{"a", `{"cents":1,"Reason":"x"}`, 422, "unknown field"},
		{"a", `{"cents":1,"Now":"2001-01-01T00:00:00Z"}`, 422, "unknown field"},
		{"a", ``, 422, "body.cents: the field is required"},
		{"a", `null`, 422, "expected object"},
		{"a", `[]`, 422, "expected object"},
		{"a", `{"cents":null}`, 422, "not null"},
		{"a", `{"cents":0}`, 422, "body.cents: expected number >= 1"},
		{"a", `{"cents":"1"}`, 422, "expected integer"},
		{"a", `{"cents":99999999999999999999}`, 422, "body.cents: the number"},
		{"a", `{"cents":1,"token":"` + strings.Repeat("k", 2000) + `"}`, 400, "key is invalid"},
		{"a", `{"cents":1,"token":"\u0000troupe.erased"}`, 400, "key is invalid"},
		{"a", strings.Repeat(" ", 5000), 413, "4096 bytes"},
		{strings.Repeat("a", 171), `{"cents":1}`, 400, "id is invalid"},
		{"%00", `{"cents":1}`, 400, "id is invalid"},
		{"%ff", `{"cents":1}`, 400, "id is invalid"},
	} {
		got := node.WithHeader("User", "ada").Request("POST", "/funds/"+bad.id+"/signed", bad.body)
		problem := requireProblem(t, got, bad.status, bad.cause)
		require.Equal(t, httpapi.OutcomeNotDone, problem.Outcome)
		require.False(t, problem.Retryable)
	}
	w, unknownLength := httptest.NewRecorder(), io.MultiReader(strings.NewReader(strings.Repeat(" ", 5000)))
	node.Handler().ServeHTTP(w, httptest.NewRequest("POST", "/funds/a", unknownLength))
	require.Equal(t, http.StatusRequestEntityTooLarge, w.Code)
	requireProblem(t, node.Request("DELETE", "/funds/a", `{"really":false}`), 422, "unknown field")
	require.Zero(t, c.decisions.Load())

	require.Equal(t, "200 1", node.Request("POST", "/funds/"+strings.Repeat("a", 170), "\ufeff {\"Cents\": 1, \"donor\": \"\\\":\"}\r\n").String())
}

func TestTheServerAuthorizesAndSetsFields(t *testing.T) {
	node, c := start(t, func(c *charity, api *httpapi.API) {
		own := api.With(httpapi.ID(userOf), httpapi.Authorize(func(r *http.Request) error {
			if r.Header.Get("User") == "eve" {
				return fmt.Errorf("on the secret list: %w", httpapi.ErrForbidden)
			}
			return nil
		}))
		httpapi.Command[Donate](own, "POST /mine", c.funds)
		httpapi.State(own, "GET /mine", c.reader)
		httpapi.State(api.With(httpapi.Set("Donor", userOf)), "GET /members/{id}", c.reader)
		httpapi.Live(own, "GET /mine/live", c.reader)
	})
	anonymous := node.Request("POST", "/funds/ada/signed", "malformed")
	requireProblem(t, anonymous, 401, "credentials")
	require.Equal(t, `Bearer realm="API"`, anonymous.Header.Get("WWW-Authenticate"))
	ada, eve := node.WithHeader("User", "ada"), node.WithHeader("User", "eve")
	require.NotContains(t, requireProblem(t, eve.Request("POST", "/mine", `{"cents":1}`), 403, "allowed").Detail, "secret")
	requireProblem(t, eve.Request("GET", "/mine", ""), 403, "allowed")
	requireProblem(t, eve.Request("GET", "/mine/live", ""), 403, "allowed")
	require.Zero(t, c.decisions.Load())

	require.Equal(t, "201 5", ada.Request("POST", "/funds/ada/signed?donor=eve", `{"cents":5}`).String())
	requireProblem(t, node.Request("GET", "/members/ada", ""), 401, "credentials")
	require.Equal(t, 200, eve.Request("GET", "/members/ada", "").Status)
	require.Equal(t, `200 {"cents":5,"donor":"ada"}`, ada.Request("GET", "/mine", "").String())
}

func TestParametersFillFields(t *testing.T) {
	type search struct {
		Shelf  uint8      `path:"shelf"`
		Limit  int        `json:"limit" default:"10" maximum:"50"`
		Tags   []string   `query:"tag" json:",omitempty"`
		Since  *time.Time `json:",omitempty"`
		Lent   bool       `json:",omitempty"`
		Locale string     `header:"accept-language" required:"true"`
	}
	node, _ := start(t, func(_ *charity, api *httpapi.API) { httpapi.Func(api, "get  /shelves/{shelf}", echo[search]) })
	caller := node.WithHeader("Accept-Language", "de")
	require.Equal(t, `200 {"Shelf":3,"limit":10,"Locale":"de"}`, caller.Request("GET", "/shelves/3?shelf=4", "").String())
	require.Equal(t, `200 {"Shelf":3,"limit":0,"Tags":["1","b"],"Since":"2030-01-02T03:04:05Z","Lent":true,"Locale":"de"}`,
		caller.Request("GET", "/shelves/03?limit=0&Lent=True&tag=1&tag=b&Since=2030-01-01T22:04:05-05:00", "").String())
	for target, cause := range map[string]string{
		"300": "path.shelf", "x": "path.shelf: expected integer", "3?limit=51": "query.limit", "3?limit=null": "not null",
		"3?limit=1&limit=2": "more than once", "3?Since=today": "query.Since", "3?tag=%ff": "UTF-8",
		"3?Since=9999-12-31T23:59:59-05:00": "year in UTC",
		// Authorize wouldn't find these names, whether they come from a query tag, a json tag or Go.
		"3?Tag=a": `write it as "tag"`, "3?limit=1&LIMIT=2": `write it as "limit"`, "3?lent=true": `write it as "Lent"`, "3?%C5%BFince=": `write it as "Since"`,
	} {
		requireProblem(t, caller.Request("GET", "/shelves/"+target, ""), 422, cause)
	}
	requireProblem(t, caller.Request("GET", "/shelves/3?limit=%zz", ""), 400, "query is malformed")
	requireProblem(t, node.Request("GET", "/shelves/3", ""), 422, "required")
}

type (
	Identity struct{ User, Role string }
	stamped  struct {
		Note string `maxLength:"3"`
	}
	line struct {
		persistence.Refusal
		Count int `default:"1" minimum:"1"`
		Price int `readOnly:"true"`
		Next  *line
	}
	order struct {
		*Identity
		stamped
		reminder.Delivery
		Number int64
		IDs    []int64  `uniqueItems:"true"`
		Sizes  []string `minItems:"1" uniqueItems:"true" enum:"S,L"`
		Lines  map[string][]line
	}
)

func TestNestedAndEmbeddedFieldsFollowTheSameRules(t *testing.T) {
	var got *order
	node, _ := start(t, func(_ *charity, api *httpapi.API) {
		keep := func(_ context.Context, in *order) (bool, error) { got = in; return true, nil }
		httpapi.Func(api, "POST /orders", keep, httpapi.Set("Identity", func(*http.Request) (*Identity, error) { return &Identity{User: "ada"}, nil }))
	})
	require.Equal(t, "200 true", node.Request("POST", "/orders", `{"note":"hi","ids":[9007199254740992,9007199254740993],"number":9007199254740993.0,"lines":{"a":[{"count":0.2e1,"next":{"next":null}}]}}`).String())
	require.Equal(t, &order{
		Identity: &Identity{User: "ada"}, stamped: stamped{"hi"}, Number: 9007199254740993, IDs: []int64{1 << 53, 1<<53 + 1},
		Lines: map[string][]line{"a": {{Count: 2, Next: &line{Count: 1}}}},
	}, got)
	for body, cause := range map[string]string{
		`{"role":"admin"}`: "unknown field", `{"Tries":1}`: "unknown field", `{"note":"long"}`: "body.note",
		`{"lines":{"a":[{"price":1}]}}`:          "body.lines.a[0].price: unknown field",
		`{"lines":{"a":[{"reason":"x"}]}}`:       "unknown field",
		`{"lines":{"a":[{"next":{"count":0}}]}}`: "body.lines.a[0].next.count: expected number >= 1",
		`{"lines":{"a":[` + strings.Repeat(`{"next":`, 40) + `null` + strings.Repeat("}", 40) + `]}}`: "nested more than",
		`{"sizes":[]}`: "body.sizes: expected array length >= 1", `{"sizes":["S","S"]}`: "unique", `{"sizes":[ "\u0053" , "X" ]}`: "body.sizes[1]: expected value to be one of",
		`{"number":1.5}`: "body.number: expected integer",
	} {
		requireProblem(t, node.Request("POST", "/orders", body), 422, cause)
	}
	requireProblem(t, node.Request("POST", "/orders", `{"lines":{"a":[{"price":1}]},"lines":{}}`), 422, "unknown field")
	many := node.Request("POST", "/orders", `{"lines":{"a":[`+strings.Repeat("1,", 500)+`1]}}`)
	require.Len(t, requireProblem(t, many, 422, "expected object").Errors, 10)
}

// Whatever the body is, the response is no server error, and only valid values reach the target.
func FuzzBody(f *testing.F) {
	node, _ := start(f, func(_ *charity, api *httpapi.API) {
		httpapi.Func(api, "POST /lines", func(_ context.Context, in line) (bool, error) {
			for l := &in; l != nil; l = l.Next {
				if l.Count < 1 || l.Price != 0 || l.Reason != "" {
					return false, fmt.Errorf("received %+v", l)
				}
			}
			return true, nil
		})
	})
	f.Fuzz(func(t *testing.T, body string) { require.Less(t, node.Request("POST", "/lines", body).Status, 500) })
}
