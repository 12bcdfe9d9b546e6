package dashboardtest

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/rs/cors"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
)

// serveForPages serves typed routes to the pages of another origin, such as
// "https://app.example.com". The manual shows it as the recipe for CORS.
func serveForPages(n *troupe.Node, origin string, cfg httpapi.Config, routes func(*httpapi.API)) error {
	policy := cors.New(cors.Options{
		AllowedOrigins:   []string{origin},
		AllowedMethods:   []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"},
		AllowedHeaders:   []string{"Authorization", "Content-Type", "Idempotency-Key", "If-None-Match", "Last-Event-ID"},
		ExposedHeaders:   []string{"ETag", "Location", "Retry-After", "Troupe-Outcome"},
		AllowCredentials: true, // for cookies
		MaxAge:           600,
	})
	// Add this before Mount, whose own function then writes the 503.
	n.OnHTTPOverload(func(w http.ResponseWriter, r *http.Request, _ error) bool {
		answered := true // the policy answers a preflight itself
		policy.ServeHTTP(w, r, func(http.ResponseWriter, *http.Request) { answered = false })
		return answered
	})
	mux := http.NewServeMux()
	if err := httpapi.Mount(n, mux, cfg, routes); err != nil {
		return err
	}
	return n.Serve(policy.Handler(mux))
}

const sessionToken = "the-session-of-ada"

func signIn(context.Context, struct{}) (string, error) { return sessionToken, nil }

func checkSession(r *http.Request) error {
	if cookie, err := r.Cookie("session"); err != nil || cookie.Value != sessionToken {
		return httpapi.ErrUnauthenticated
	}
	return nil
}

// sessionRoutes declares the routes that set or need a cookie.
func (n *postNode) sessionRoutes(api *httpapi.API) {
	setCookie := httpapi.Header("Set-Cookie", func(_ *http.Request, token string) (string, error) {
		cookie := http.Cookie{Name: "session", Value: token, Path: "/", HttpOnly: true, Secure: true, SameSite: http.SameSiteLaxMode}
		return cookie.String(), nil
	})
	httpapi.Func(api, "POST /sessions", signIn, setCookie, httpapi.Status(http.StatusNoContent))
	signedIn := api.With(httpapi.Authorize(checkSession), httpapi.DocSecurity(httpapi.Credentials{Cookie: "session"}))
	httpapi.Live(signedIn, "GET /my/parcels/{id}/live", n.reader)
	httpapi.State(signedIn, "GET /my/parcels/{id}", n.reader, httpapi.ETag())
	location := httpapi.Header("Location", func(r *http.Request, _ any) (string, error) { return r.URL.Path, nil })
	httpapi.Command[move](signedIn, "POST /my/parcels/{id}", n.parcels, location)
}

func TestAPageOfAnotherOriginUsesCookiesAndHeaders(t *testing.T) {
	t.Parallel()
	o := newPostOffice(t, troupe.HTTPSettings{})
	n := o.start()
	o.route(n)
	b, url := open(t, o.site), o.api+"/my/parcels/p1"
	require.Equal(t, http.StatusUnauthorized, b.fetch("GET", url, "", nil).Status)
	require.Equal(t, http.StatusNoContent, b.fetch("POST", o.api+"/sessions", "", nil).Status)

	moved := b.fetch("POST", url, `{"place":"the van"}`, map[string]string{"Content-Type": "application/json"})
	require.Equal(t, http.StatusOK, moved.Status, moved.Body)
	require.Equal(t, "/my/parcels/p1", moved.Headers["location"])
	unchanged := map[string]string{
		"If-None-Match": b.fetch("GET", url, "", nil).Headers["etag"],
		// The route ignores these headers, but the preflight must allow them.
		"Authorization": "Bearer unused", "Idempotency-Key": "1", "Last-Event-ID": "0",
	}
	require.Equal(t, http.StatusNotModified, b.fetch("GET", url, "", unchanged).Status)
	b.run(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("watch(%q)", url+"/live")))
	b.sees(soon, "at the van.")

	// The foreign page differs only in its port, so the browser sends the cookie. A POST without a
	// body needs no preflight, and would clear the parcel's place.
	b.run(chromedp.Navigate(newSite(t) + "/parcels.html"))
	require.Zero(t, b.fetch("GET", url, "", nil).Status)
	require.Zero(t, b.fetch("POST", url, "", nil).Status)
	b.run(chromedp.Navigate(o.site + "/parcels.html"))
	require.JSONEq(t, `{"place":"the van"}`, b.fetch("GET", url, "", nil).Body)
	require.JSONEq(t, `{"place":""}`, b.fetch("POST", url, "", nil).Body, "the admitted origin may send that request")
}
