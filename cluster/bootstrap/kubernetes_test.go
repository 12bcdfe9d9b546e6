package bootstrap_test

import (
	"context"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/bootstrap"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// certificate returns the certificate of a server as Kubernetes mounts it.
func certificate(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// mount returns a folder with the files of a service account in namespace market.
func mount(t *testing.T, api *httptest.Server) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"namespace": "market", "token": "first", "ca.crt": certificate(api)} {
		write(t, filepath.Join(dir, name), text)
	}
	return dir
}

// answer returns what the Kubernetes API answers. A test in cluster/internal/kubernetestest compares
// these files with its types.
func answer(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "kubernetes", name+".json"))
	require.NoError(t, err)
	return text
}

func TestKubernetesListsPodsAcrossPagesAndRereadsItsToken(t *testing.T) {
	token, first, last := "first", answer(t, "pods-first"), answer(t, "pods-last")
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		switch {
		case r.Header.Get("Authorization") != "Bearer "+token:
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/api/v1/namespaces/secret/pods":
			w.WriteHeader(http.StatusForbidden)
		case r.Method != http.MethodGet || r.URL.Path != "/api/v1/namespaces/market/pods" || query.Get("labelSelector") != "app=shop,tier in (web)":
			w.WriteHeader(http.StatusNotFound)
		case query.Get("continue") == "":
			_, _ = w.Write(first)
		case query.Get("continue") == "eyJ2IjoibWV0YS5rOHMuaW8vdjEifQ":
			_, _ = w.Write(last)
		default:
			w.WriteHeader(http.StatusGone)
		}
	}))
	defer api.Close()
	account := t.TempDir()
	write := func(name, text string) { write(t, filepath.Join(account, name), text) }
	k, ctx := bootstrap.Kubernetes{Selector: "app=shop,tier in (web)", API: api.URL, Account: account}, context.Background()

	_, err := k.ContactPoints(ctx)
	require.ErrorContains(t, err, "a pod whose service account is mounted")
	write("namespace", "market")
	write("token", "first\n")
	write("ca.crt", "nothing")
	_, err = k.ContactPoints(ctx)
	require.ErrorContains(t, err, "has no certificate")
	write("ca.crt", certificate(api))

	want := []string{"10.1.0.4:8558", "10.1.0.5:8558", "[fd00::8]:8558"} // the second pod is terminating
	found, err := k.ContactPoints(ctx)
	require.NoError(t, err)
	require.Equal(t, want, found)

	token = "second" // the first has expired
	_, err = k.ContactPoints(ctx)
	require.ErrorContains(t, err, "401 Unauthorized")
	write("token", "second")
	found, err = k.ContactPoints(ctx)
	require.NoError(t, err)
	require.Equal(t, want, found)

	k.Namespace = "secret"
	_, err = k.ContactPoints(ctx)
	require.ErrorContains(t, err, "answers 403 Forbidden: give the service account a role that permits it")
	_, err = bootstrap.Kubernetes{}.ContactPoints(ctx)
	require.ErrorContains(t, err, "Selector is missing")
	_, err = bootstrap.Kubernetes{Selector: "app=shop", Service: "shop"}.ContactPoints(ctx)
	require.ErrorContains(t, err, "choose one")
}

// The service is in a dual-stack network, with both IPv4 and IPv6 addresses.
func TestKubernetesServiceDiscoveryListsEachPodOnceReadyOrNot(t *testing.T) {
	slices := answer(t, "endpointslices")
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/apis/discovery.k8s.io/v1/namespaces/market/endpointslices" || r.URL.Query().Get("labelSelector") != "kubernetes.io/service-name=shop" {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = w.Write(slices)
	}))
	defer api.Close()
	k := bootstrap.Kubernetes{Service: "shop", API: api.URL, Account: mount(t, api), Port: 80}
	found, err := k.ContactPoints(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"10.1.0.4:80", "10.1.0.5:80", "10.1.0.6:80"}, found, "each pod once, also those that are terminating or aren't ready")
	slices = answer(t, "endpointslices-ipv6")
	found, err = k.ContactPoints(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"[fd00::5]:80"}, found)
	slices = answer(t, "endpointslices-none")
	found, err = k.ContactPoints(t.Context())
	require.NoError(t, err)
	require.Empty(t, found)
}
