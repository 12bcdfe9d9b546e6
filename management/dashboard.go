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

// dashboardFiles are the files of the dashboard. They are the same for everybody and hold no secret:
// what the page shows, it asks for with the token that its user types.
//
//go:embed dashboard
var dashboardFiles embed.FS

const dashboardPath = "/dashboard"

// pagePolicy allows the page nothing but its own files, and requests to its own node. Text
// can't become markup.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// contentTypes are the types of the page's files, independent of the system's MIME table.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// isDashboard reports whether a path, without its last slash, belongs to the dashboard. The
// root does too: somebody who types only the address of a node wants to see something.
func isDashboard(path string) bool {
	return path == "" || path == dashboardPath || strings.HasPrefix(path, dashboardPath+"/")
}

func serveDashboard(w http.ResponseWriter, r *http.Request) {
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
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Security-Policy", pagePolicy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache") // ask each time, and get 304 unless the node has another version
	h.Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(text)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(text))
}
