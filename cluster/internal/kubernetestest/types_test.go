package kubernetestest

import (
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
	apps "k8s.io/api/apps/v1"
	coordination "k8s.io/api/coordination/v1"
	core "k8s.io/api/core/v1"
	discovery "k8s.io/api/discovery/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	"sigs.k8s.io/json"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/kubernetes"
	"github.com/troupe-go/troupe/cluster/podcost"
	"github.com/troupe-go/troupe/testkit"
)

// strictly decodes JSON as the Kubernetes API does: unknown, misspelt and repeated fields are errors.
func strictly(text []byte, into any) error {
	wrong, err := json.UnmarshalStrict(text, into)
	return errors.Join(append(wrong, err)...)
}

// Other tests imitate the Kubernetes API with these answers.
func TestImitatedAnswersMatchTheKubernetesTypes(t *testing.T) {
	const dir = "../../bootstrap/testdata/kubernetes"
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, f := range files {
		var into any = new(core.PodList)
		if strings.HasPrefix(f.Name(), "endpointslices") {
			into = new(discovery.EndpointSliceList)
		}
		text, err := os.ReadFile(filepath.Join(dir, f.Name()))
		require.NoError(t, err)
		require.NoError(t, strictly(text, into), f.Name())
	}
}

func TestManifestsDecodeStrictlyIntoTheKubernetesAPITypes(t *testing.T) {
	types := map[string]func() any{
		"Deployment":          func() any { return new(apps.Deployment) },
		"NetworkPolicy":       func() any { return new(networking.NetworkPolicy) },
		"PodDisruptionBudget": func() any { return new(policy.PodDisruptionBudget) },
		"Role":                func() any { return new(rbac.Role) },
		"RoleBinding":         func() any { return new(rbac.RoleBinding) },
		"Service":             func() any { return new(core.Service) },
		"ServiceAccount":      func() any { return new(core.ServiceAccount) },
	}
	seen := map[string]bool{}
	require.NoError(t, filepath.WalkDir("../../../deploy/kubernetes", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == "kustomization.yaml" { // has no type in the API
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		for documents := yaml.NewDecoder(file); ; {
			var object map[string]any
			if err := documents.Decode(&object); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			kind, _ := object["kind"].(string)
			require.Contains(t, types, kind, path)
			require.NoError(t, strictly(encode(t, object), types[kind]()), path)
			seen[kind] = true
		}
	}))
	require.Len(t, seen, len(types))
}

// strictAPI keeps one lease, and accepts only requests that fit the types.
type strictAPI struct {
	t         *testing.T
	lease     coordination.Lease
	annotated chan map[string]string
}

func (a *strictAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	switch {
	case err != nil:
	case r.Method == http.MethodPatch:
		var pod core.Pod
		err = strictly(body, &pod)
		a.annotated <- pod.Annotations
	case r.Method != http.MethodGet:
		a.lease = coordination.Lease{}
		err = strictly(body, &a.lease)
		a.lease.ResourceVersion, a.lease.UID = "7", "1b2f"
	}
	if err != nil {
		a.t.Errorf("%s %s: %v in %s", r.Method, r.URL, err, body)
	}
	_, _ = w.Write(encode(a.t, a.lease))
}

func TestLeaseAndPodCostRequestsMatchTheKubernetesAPITypes(t *testing.T) {
	api := &strictAPI{t: t, annotated: make(chan map[string]string, 10)}
	server := httptest.NewTLSServer(api)
	defer server.Close()
	account := t.TempDir()
	for name, text := range map[string][]byte{
		"namespace": []byte("market"), "token": []byte("token"), "ca.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(account, name), text, 0o600))
	}

	store, err := kubernetes.New(kubernetes.Config{API: server.URL, Account: account})
	require.NoError(t, err)
	defer store.Close()
	first := lease.Record{Version: 1, Owner: "ann", Token: 3, TTL: 1500 * time.Millisecond}
	second := lease.Record{Version: 2, Owner: "bob", Token: 4, TTL: time.Second}
	require.NoError(t, store.Swap(t.Context(), "x", lease.Record{}, first))
	require.NoError(t, store.Swap(t.Context(), "x", first, second))
	found, err := store.Get(t.Context(), "x")
	require.NoError(t, err)
	require.Equal(t, second, found)
	require.Equal(t, "bob", *api.lease.Spec.HolderIdentity)
	require.EqualValues(t, 4, *api.lease.Spec.LeaseTransitions)

	require.NoError(t, podcost.Start(testkit.New(t), podcost.Config{
		Pod: "shop-1", API: server.URL, Account: account, Every: time.Millisecond, Cost: func() int { return 5 },
	}))
	require.Equal(t, map[string]string{core.PodDeletionCost: "5"}, <-api.annotated)
}
