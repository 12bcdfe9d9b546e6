package management_test

import (
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/management"
)

// dashboardFiles returns the files of the dashboard by name.
func dashboardFiles(t *testing.T) map[string]string {
	all, root := map[string]string{}, os.DirFS("dashboard")
	require.NoError(t, fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(root, name)
		all[name] = string(text)
		return err
	}))
	require.Contains(t, all, "index.html")
	return all
}

// The page needs no token, and may load only its own files.
func TestDashboardIsServed(t *testing.T) {
	c := start(t, management.Config{})
	nobody := func(r *http.Request) { r.Header.Del("Authorization"); r.Host = "anything.example" }
	kinds := map[string]string{".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml"}
	for name, text := range dashboardFiles(t) {
		if name == "index.html" {
			name = ""
		}
		handler, err := management.Handler(c.cl, management.Config{})
		require.NoError(t, err)
		n := &node{t: t, handler: handler}
		got := n.answer("GET", "/dashboard/"+name, nobody)
		require.Equal(t, 200, got.Code, name)
		require.Equal(t, text, got.Body.String())
		h := got.Header()
		require.Equal(t, kinds[path.Ext(name+map[bool]string{true: ".html"}[name == ""])], h.Get("Content-Type"))
		require.Equal(t, "nosniff", h.Get("X-Content-Type-Options"))
		policy := h.Get("Content-Security-Policy")
		require.Contains(t, policy, "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; ")
		require.Contains(t, policy, "frame-ancestors 'none'")
		require.NotContains(t, policy, "unsafe")
		require.Equal(t, 304, n.answer("GET", "/dashboard/"+name, func(r *http.Request) { r.Header.Set("If-None-Match", h.Get("ETag")) }).Code)
		require.Equal(t, 405, n.answer("POST", "/dashboard/"+name, nil).Code)
	}
	for path, want := range map[string]int{"/": 302, "/dashboard": 302, "/dashboard/nothing.js": 404, "/dashboard/pages": 404, "/dashboard/../server.go": 404, "/dashboards": 403} {
		status, body := c.send("GET", path, nil)
		require.Equal(t, want, status, "%s: %s", path, body)
	}
}

// The handler may be mounted anywhere, so the page must not use absolute paths.
func TestDashboardWorksBelowAPath(t *testing.T) {
	c := start(t, management.Config{})
	handler, err := management.Handler(c.cl, management.Config{Token: token})
	require.NoError(t, err)
	server := httptest.NewServer(http.StripPrefix("/ops", handler))
	defer server.Close()
	for _, path := range []string{"/ops/", "/ops/dashboard"} {
		answer, err := http.Get(server.URL + path)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, 200, answer.StatusCode)
		require.Equal(t, "/ops/dashboard/", answer.Request.URL.Path)
	}
}

// The page contains nothing that the policy would forbid, no request leaves the node,
// and no text becomes markup.
func TestDashboardKeepsItsPolicy(t *testing.T) {
	forbidden := regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|\beval\b|new Function|document\.write|setAttribute\("style|@import|url\(`)
	inline := regexp.MustCompile(`<style|<script>|\sstyle=|\son\w+=`)
	reference := regexp.MustCompile(`(?m)(?:^import .* from |src=|href=)"([^"#]+)"`)
	files := dashboardFiles(t)
	for name, text := range files {
		outside := strings.ReplaceAll(text, "http://www.w3.org/2000/svg", "")
		require.NotRegexp(t, `https?://|["'(]//`, outside, name)
		require.NotRegexp(t, forbidden, text, name)
		if strings.HasSuffix(name, ".html") {
			require.NotRegexp(t, inline, text, name)
		}
		for _, found := range reference.FindAllStringSubmatch(text, -1) {
			require.Contains(t, slices.Collect(maps.Keys(files)), path.Join(path.Dir(name), found[1]), "%s refers to it", name)
		}
	}
}
