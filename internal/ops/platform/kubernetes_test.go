package platform_test

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/platform"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/internal/testing/textfile"
)

func TestTheAddressOfTheKubernetesAPIIsFound(t *testing.T) {
	account := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(account, "token"), []byte("t"), 0o600))
	for _, c := range []struct{ title, configured, host, port, want string }{
		{"as configured", "https://10.0.0.1:6443", "10.96.0.1", "443", "https://10.0.0.1:6443"},
		{"as the container was told", "", "10.96.0.1", "443", "https://10.96.0.1:443"},
		{"the same with IPv6", "", "fd00::1", "443", "https://[fd00::1]:443"},
		{"by name", "", "", "", "https://kubernetes.default.svc"},
	} {
		t.Run(c.title, func(t *testing.T) {
			t.Setenv("KUBERNETES_SERVICE_HOST", c.host)
			t.Setenv("KUBERNETES_SERVICE_PORT", c.port)
			asked := ""
			k := &platform.Kubernetes{API: c.configured, Account: account, Namespace: "shop", Transport: served{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked = r.URL.Scheme + "://" + r.URL.Host
				_, _ = io.WriteString(w, "{}")
			})}}
			require.NoError(t, k.Do(t.Context(), http.MethodGet, "api/v1", "pods", nil, &struct{}{}))
			require.Equal(t, c.want, asked)
		})
	}
}

func TestKubernetesRetriesTemporaryFailures(t *testing.T) {
	account := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(account, "token"), []byte("t"), 0o600))
	for _, c := range []struct {
		title, retryAfter string
		status, failures  int
		atLeast, atMost   time.Duration
		want              string // the expected error
	}{
		{"throttled", "2", 429, 2, 4 * time.Second, 5 * time.Second, ""},
		{"throttled until a date", "Sat, 01 Jan 2000 00:00:03 GMT", 429, 1, 3 * time.Second, 4 * time.Second, ""},
		{"restarting", "soon", 503, 4, 300 * time.Millisecond, time.Second, ""},
		{"down permanently", "", 500, 1000, 9 * time.Second, 10 * time.Second, "500 Internal Server Error"},
		{"throttled beyond the deadline", "11", 429, 1, 0, 0, "429 Too Many Requests"},
		{"throttled for ages", "99999999999999999999", 429, 1, 0, 0, "429 Too Many Requests"},
		{"forbidden", "1", 403, 1, 0, 0, "403 Forbidden"},
	} {
		t.Run(c.title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := &platform.Kubernetes{Account: account, Namespace: "shop", Transport: served{http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					c.failures--
					if c.failures >= 0 {
						w.Header().Set("Retry-After", c.retryAfter)
						w.WriteHeader(c.status)
					}
					_, _ = io.WriteString(w, "{}")
				})}}
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				begin := time.Now()
				err := k.Do(ctx, http.MethodGet, "api/v1", "pods", nil, &struct{}{})
				require.WithinRange(t, time.Now(), begin.Add(c.atLeast), begin.Add(c.atMost))
				if c.want == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, c.want)
				}
			})
		})
	}
}

func TestAnAuthorityInTheSecondPartOfAJoinedFileIsRead(t *testing.T) {
	account, dir := t.TempDir(), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(testca.New()))
	_, _, authority := dir.Files()
	token := filepath.Join(account, "token")
	require.NoError(t, os.WriteFile(token, []byte("t\n"), 0o600))
	// The first part has no certificate, so Check fails unless it finds the one in the second part.
	textfile.Join(t, filepath.Join(account, "ca.crt"), token, authority)
	k := &platform.Kubernetes{Account: account}
	defer k.Close()
	require.NoError(t, k.Check())
}
