package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/httpapi"
)

func constantHeader(name, value string) httpapi.Option {
	return httpapi.Header(name, func(*http.Request, any) (string, error) { return value, nil })
}

func TestHeadersAreAddedOnlyToSuccessfulResponses(t *testing.T) {
	node, _ := start(t, func(c *charity, api *httpapi.API) {
		location := httpapi.Header("Location", func(r *http.Request, total int) (string, error) {
			return fmt.Sprintf("/funds/%s?total=%d", r.PathValue("id"), total), nil
		})
		httpapi.Command[Donate](api, "POST /created/{id}", c.funds, httpapi.Status(201), location, constantHeader("Link", ""))
		signIn := func(context.Context, struct{}) (string, error) { return "secret", nil }
		session := httpapi.Header("Set-Cookie", func(_ *http.Request, token string) (string, error) { return "session=" + token, nil })
		httpapi.Func(api, "POST /sessions", signIn, httpapi.Status(204), session, constantHeader("set-cookie", "theme=dark"))
		failing := httpapi.Header("Link", func(*http.Request, any) (string, error) { return "", httpapi.ErrForbidden })
		httpapi.Func(api, "POST /failing", signIn, session, failing)
	})
	created := node.Request("POST", "/created/a", `{"cents":5}`)
	require.Equal(t, "201 5", created.String())
	require.Equal(t, "/funds/a?total=5", created.Header.Get("Location"))
	require.NotContains(t, created.Header, "Link")
	require.NotContains(t, node.Request("POST", "/created/a", `{"cents":666}`).Header, "Location")

	signedIn := node.Request("POST", "/sessions", "")
	require.Equal(t, "204", signedIn.String())
	require.Equal(t, []string{"session=secret", "theme=dark"}, signedIn.Header.Values("Set-Cookie"))
	failed := node.Request("POST", "/failing", "")
	require.Equal(t, httpapi.OutcomeDone, requireProblem(t, failed, 403, "allowed").Outcome)
	require.NotContains(t, failed.Header, "Set-Cookie")

	document := node.Request("GET", "/openapi.json", "").Body
	require.Equal(t, []string{"Link", "Location"}, keysOf(t, lookUp(t, document, "paths", "/created/{id}", "post", "responses", "201", "headers")))
}

func TestTheETagIdentifiesWhatTheCallerSees(t *testing.T) {
	node, _ := start(t, func(c *charity, api *httpapi.API) {
		personal := httpapi.View(func(r *http.Request, f PublicFund) (string, error) {
			return fmt.Sprint(r.Header.Get("User"), f.Cents), nil
		})
		httpapi.State(api, "GET /tagged/{id}", c.reader, httpapi.ETag(), httpapi.Set("User", userOf), personal)
		httpapi.State(api, "GET /cached/{id}", c.reader, httpapi.ETag(), constantHeader("Cache-Control", "max-age=5"))
	})
	node.Request("POST", "/funds/a", `{"cents":5}`)
	require.NotContains(t, node.Request("GET", "/funds/a", "").Header, "Etag")
	require.Equal(t, "max-age=5", node.Request("GET", "/cached/a", "").Header.Get("Cache-Control"))
	ada := node.WithHeader("User", "ada")
	tag := ada.Request("GET", "/tagged/a", "").Header.Get("ETag")
	require.Regexp(t, `^"[-\w]+"$`, tag)

	// A change that the caller can't see keeps the tag, although the sequence number has changed.
	node.Request("PUT", "/funds/a/pin", `{"pin":"1"}`)
	for _, known := range []string{tag, "W/" + tag, `"old", ` + tag, "*"} {
		got := ada.WithHeader("If-None-Match", known).Request("GET", "/tagged/a", "")
		require.Equal(t, "304", got.String(), known)
		require.Equal(t, tag, got.Header.Get("ETag"))
		require.Equal(t, "private, no-cache", got.Header.Get("Cache-Control"))
	}
	again := node.WithHeader("If-None-Match", tag)
	requireProblem(t, again.Request("GET", "/tagged/a", ""), 401, "credentials")
	require.Equal(t, `200 "bert5"`, again.WithHeader("User", "bert").Request("GET", "/tagged/a", "").String())
	requireProblem(t, ada.WithHeader("If-None-Match", "*").Request("GET", "/tagged/b", ""), 404, "not found")
	node.Request("POST", "/funds/a", `{"cents":1}`)
	require.Equal(t, `200 "ada6"`, again.WithHeader("User", "ada").Request("GET", "/tagged/a", "").String())

	operation := lookUp(t, node.Request("GET", "/openapi.json", "").Body, "paths", "/tagged/{id}", "get")
	require.Contains(t, lookUp(t, operation, "responses", "304", "headers"), "ETag")
	require.Contains(t, lookUp(t, operation, "parameters"), "If-None-Match")
}
