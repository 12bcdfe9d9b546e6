package main

import (
	"net/http"
	"regexp"

	"github.com/troupe-go/troupe/httpapi"
)

var bearer = regexp.MustCompile(`^Bearer (\w{1,40})$`)

// userOf identifies the caller. So that the example is easy to try, a token is simply the user's
// name. A real service must verify the token.
func userOf(r *http.Request) (string, error) {
	if match := bearer.FindStringSubmatch(r.Header.Get("Authorization")); match != nil {
		return match[1], nil
	}
	return "", httpapi.ErrUnauthenticated
}

// ownsWallet allows a request only if the wallet in its path is the caller's.
func ownsWallet(r *http.Request) error {
	user, err := userOf(r)
	if err == nil && user != r.PathValue("id") {
		return httpapi.ErrForbidden
	}
	return err
}
