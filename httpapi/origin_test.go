package httpapi_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestAPageOfAnotherOriginNeedsAPreflightOrCORS(t *testing.T) {
	node := troupetest.Start(t, func(n *troupe.Node) error {
		mux := http.NewServeMux()
		troupe.MustSucceed(httpapi.Mount(n, mux, config, func(api *httpapi.API) {
			for _, method := range []string{"GET", "POST", "PUT"} {
				httpapi.Func(api, method+" /x", echo[struct{}])
			}
		}))
		return n.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if admitted := r.Header.Get("Admit"); admitted != "" { // each case chooses the policy for CORS
				w.Header().Set("Access-Control-Allow-Origin", admitted)
			}
			mux.ServeHTTP(w, r)
		}))
	})
	const origin = "https://page.example"
	foreign := node.WithHeader("Origin", origin).WithHeader("Sec-Fetch-Site", "cross-site")
	public := foreign.WithHeader("Admit", "*")
	for name, c := range map[string]struct {
		caller   troupetest.Caller
		accepted bool
	}{
		"no browser":                     {node.WithHeader("User-Agent", "curl"), true},
		"the service's own page":         {foreign.WithHeader("Sec-Fetch-Site", "same-origin"), true},
		"no content type":                {foreign, false},
		"another subdomain":              {foreign.WithHeader("Sec-Fetch-Site", "same-site"), false},
		"only the header Origin":         {node.WithHeader("Origin", origin), false},
		"a hidden origin":                {node.WithHeader("Origin", "null"), false},
		"a form":                         {foreign.WithHeader("Content-Type", "application/x-www-form-urlencoded"), false},
		"text that mentions JSON":        {foreign.WithHeader("Content-Type", "text/plain; a=application/json"), false},
		"a token that a proxy has added": {foreign.WithHeader("Authorization", "Bearer 1"), false},
		"JSON":                           {foreign.WithHeader("Content-Type", "Application/JSON; charset=utf-8"), true},
		"a kind of JSON":                 {foreign.WithHeader("Content-Type", "application/merge-patch+json"), true},
		"an admitted origin":             {foreign.WithHeader("Admit", origin).WithHeader("Cookie", "a=1"), true},
		"another admitted origin":        {foreign.WithHeader("Admit", "https://app.example"), false},
		"a public API":                   {public, true},
		"a public API and a token":       {public.WithHeader("Authorization", "Bearer 1"), true},
		"a public API and a cookie":      {public.WithHeader("Cookie", "a=1"), false},
		"a public API and a login":       {public.WithHeader("Authorization", "Basic YTpi"), false},
	} {
		t.Run(name, func(t *testing.T) {
			got := c.caller.Request("POST", "/x", "")
			if c.accepted {
				require.Equal(t, 200, got.Status, got.Body)
				return
			}
			require.Equal(t, httpapi.OutcomeNotDone, requireProblem(t, got, 403, "Content-Type application/json").Outcome)
		})
	}
	require.Equal(t, 200, foreign.Request("GET", "/x", "").Status)
	require.Equal(t, 200, foreign.Request("PUT", "/x", "").Status, "a browser has sent a preflight for this method")
}
