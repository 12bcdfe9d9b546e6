package management

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"
)

// dashboardFiles holds the dashboard's static files. They contain no secrets and are served without
// authentication. The page fetches all its data from the API, with the token that the user enters.
//
//go:embed dashboard
var dashboardFiles embed.FS

const dashboardPath = "/dashboard"

// pagePolicy is the dashboard's Content-Security-Policy. It allows only the dashboard's own files
// and requests to the node that served them. It also enforces Trusted Types, so that scripts can't
// insert a string as HTML.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// contentTypes maps the extensions of the dashboard's files to their content types, so that the
// responses don't depend on the operating system's MIME table.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// isDashboard reports whether path, which has no trailing slash, belongs to the dashboard. That
// includes the root path, so that a user who enters only the node's address is redirected to the
// dashboard.
func isDashboard(path string) bool {
	return path == "" || path == dashboardPath || strings.HasPrefix(path, dashboardPath+"/")
}

// signInPage is the file that tells the user where to find the token. It names tokenKey, which
// [dashboard.serve] replaces if the token comes from elsewhere.
const signInPage = "pages/signin.js"

// dashboard serves the dashboard's files.
type dashboard struct {
	tokenSource string // the environment variable or flag that supplies the token, or ""
}

func (d dashboard) serve(w http.ResponseWriter, r *http.Request) {
	name, inside := strings.CutPrefix(r.URL.Path, dashboardPath+"/")
	if !inside {
		w.Header().Set("Location", "dashboard/") // relative: the handler may be mounted below another path
		w.WriteHeader(http.StatusFound)
		return
	}
	name = cmp.Or(name, "index.html")
	text, err := dashboardFiles.ReadFile("dashboard/" + name)
	contentType := contentTypes[path.Ext(name)]
	if err != nil || contentType == "" {
		writeError(w, r, http.StatusNotFound, "the dashboard has no such file")
		return
	}
	if name == signInPage && d.tokenSource != "" {
		text = bytes.ReplaceAll(text, []byte(tokenKey), []byte(d.tokenSource))
	}
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Security-Policy", pagePolicy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache") // browsers revalidate with the ETag, so they notice an upgrade
	h.Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(text)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(text))
}
