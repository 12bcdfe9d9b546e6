package httpapi

import (
	"mime"
	"net/http"
	"strings"
)

// checkOrigin refuses a request that a page of another origin has sent without the service's consent.
//
// A browser sends a form, or any POST whose body isn't labelled as JSON, with the user's cookies and
// without asking. For JSON and for the other methods that change something, it first asks in a
// preflight request, which only a CORS handler of the program or of its proxy can grant. Further
// headers such as Authorization prove no preflight, because a proxy may derive them from a cookie.
func checkOrigin(w http.ResponseWriter, r *http.Request) error {
	if r.Method != http.MethodPost || new(http.CrossOriginProtection).Check(r) == nil || isLabelledJSON(r) || isAdmitted(w, r) {
		return nil
	}
	return refuse(http.StatusForbidden, "the request comes from a page of another origin, and needed no preflight: "+
		"send it with the Content-Type %s, and let the service admit that origin with CORS", jsonMedia)
}

func isLabelledJSON(r *http.Request) bool {
	media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return err == nil && (media == jsonMedia || strings.HasPrefix(media, "application/") && strings.HasSuffix(media, "+json"))
}

// isAdmitted reports whether a CORS handler around the route has admitted the origin of r.
func isAdmitted(w http.ResponseWriter, r *http.Request) bool {
	admitted := w.Header().Get("Access-Control-Allow-Origin")
	if admitted == "*" { // in CORS, this covers only requests without the user's credentials
		return !hasBrowsersCredentials(r)
	}
	return admitted != "" && admitted == r.Header.Get("Origin")
}

// hasBrowsersCredentials reports whether r has credentials that a browser adds by itself: a cookie, a
// client certificate, or a login such as Basic. A bearer token is known only to a page that owns it.
func hasBrowsersCredentials(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return r.Header.Get("Cookie") != "" || r.TLS != nil && len(r.TLS.PeerCertificates) > 0 || scheme != "" && !strings.EqualFold(scheme, "Bearer")
}
