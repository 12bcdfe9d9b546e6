package discovery_test

import (
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/testkit/multinode"
)

// patient returns the environment variables of a node in a test without crashes, followed by env.
// On a busy machine, a pause must neither count as a crash nor fail a request.
func patient(env ...string) []string {
	return append([]string{"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", "TROUPE_SYSTEM_ASK_TIMEOUT=1m"}, env...)
}

// version returns the program that a host runs at one stage of a series of rolling updates.
type version func(*host) multinode.Program

// updateInPlace stops each node in turn, and starts it again as the next version.
func (l *lab) updateInPlace(d *deposits, hosts []*host, next version) {
	l.t.Helper()
	for _, h := range hosts {
		l.stop(h)
		l.start(next(h), h)
		l.awaitCluster(hosts...)
		d.awaitAll()
	}
}

// The test follows the manual's two updates, and then undoes them. The first seed, which may form a
// cluster, always restarts first, while all other members still have the previous version.
func TestAClusterWithSeedsMovesToTheDatabase(t *testing.T) {
	t.Parallel()
	if !isolated(t, released) {
		return
	}
	l := newLab(t, ipv4)
	data, hosts := l.database(), l.addHosts(3)
	seeds := strings.Join([]string{hosts[0].addr(), hosts[1].addr(), hosts[2].addr()}, ",")
	onlySeeds := func(h *host) multinode.Program {
		return multinode.Program{
			Path: released.path(), Args: []string{"-data", data, "-listen", h.addr(), "-seeds", seeds}, Env: patient("CLUSTER_SECRET=" + secret),
		}
	}
	onlyDatabase := func(*host) multinode.Program {
		return discovering(data, patient("TROUPE_STORE_OWNER=shop@"+hosts[0].addr())...)
	}
	both := func(h *host) multinode.Program {
		program := onlyDatabase(h)
		program.Args = append(program.Args, "-listen", h.addr(), "-seeds", seeds)
		return program
	}
	for _, h := range hosts {
		l.start(onlySeeds(h), h)
	}
	l.awaitCluster(hosts...)

	// An operator who forgets the owner is told what to set.
	forgetful := l.addHost()
	l.start(discovering(data), forgetful)
	require.NotZero(t, forgetful.Wait())
	require.Contains(t, forgetful.Output(), "set store.owner to shop@"+hosts[0].addr())

	l.during(func(d *deposits) {
		for _, next := range []version{both, onlyDatabase, both, onlySeeds} {
			l.updateInPlace(d, hosts, next)
		}
	}).requireNoFailure()
}

// The test follows the manual's two updates, and then undoes them. As in a Deployment, each new pod
// has a new address, and is ready before an old pod stops. The first pod of the rollback has to join
// through the database, because no member answers the probes of its bootstrap.
func TestAClusterOnKubernetesMovesToTheDatabase(t *testing.T) {
	t.Parallel()
	if !isolated(t, released) {
		return
	}
	l := newLab(t, ipv4)
	data, pods := l.database(), l.addHosts(3)
	bootstrap, list := l.kubernetesAPI()
	const management = "TROUPE_MANAGEMENT_LISTEN=:8558" // it answers the probes of bootstrap
	onlyBootstrap := func(h *host) multinode.Program {
		return multinode.Program{
			Path: released.path(), Args: []string{"-data", data, "-listen", h.addr()},
			Env: append(patient("CLUSTER_SECRET="+secret, management), bootstrap...),
		}
	}
	onlyDatabase := func(*host) multinode.Program { return discovering(data, patient(management)...) }
	both := func(h *host) multinode.Program {
		program := onlyBootstrap(h)
		program.Path, program.Args = working.path(), append(program.Args, "-discovery", "database")
		return program
	}
	list(pods)
	for _, h := range pods {
		l.start(onlyBootstrap(h), h)
	}
	l.awaitCluster(pods...)

	l.during(func(d *deposits) {
		for _, next := range []version{both, onlyDatabase, both, onlyBootstrap} {
			for _, old := range slices.Clone(pods) {
				added := l.addHost()
				pods = append(pods, added)
				list(pods)
				l.start(next(added), added)
				l.awaitCluster(pods...)
				l.stop(old)
				pods = without(pods, old)
				list(pods)
				d.awaitAll()
			}
		}
		l.awaitCluster(pods...)
	}).requireNoFailure()
}

// kubernetesAPI starts a server that answers every request with a list of pods. It returns the
// environment variables that make a node ask it, and a function that replaces the list.
func (l *lab) kubernetesAPI() (env []string, list func(pods []*host)) {
	type object = map[string]any
	var items atomic.Pointer[[]object]
	listener, err := net.Listen("tcp", net.JoinHostPort(l.ip, "0"))
	require.NoError(l.t, err)
	authority := testca.New(l.ip)
	api := &httptest.Server{
		Listener: listener, TLS: &tls.Config{Certificates: []tls.Certificate{*authority.Issue()}},
		Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(object{"items": items.Load()}) // the node notices a broken connection
		})},
	}
	api.StartTLS()
	l.t.Cleanup(api.Close)

	account := l.t.TempDir()
	trusted := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Certificate().Raw})
	for name, text := range map[string]string{"namespace": "shop", "token": "any", "ca.crt": string(trusted)} {
		require.NoError(l.t, os.WriteFile(filepath.Join(account, name), []byte(text), 0o600))
	}
	const prefix = "TROUPE_CLUSTER_BOOTSTRAP_DISCOVERY_KUBERNETES_"
	return []string{prefix + "SELECTOR=app=shop", prefix + "API=" + api.URL, prefix + "ACCOUNT=" + account}, func(pods []*host) {
		var next []object
		for _, h := range pods {
			next = append(next, object{"status": object{"phase": "Running", "podIP": h.ip}})
		}
		items.Store(&next)
	}
}

func TestTheSecretIsRotatedWithVariables(t *testing.T) {
	t.Parallel()
	if !isolated(t) {
		return
	}
	const next = "the-secret-that-replaces-the-first-one-in-this-test"
	l := newLab(t, ipv4)
	data, hosts := l.database(), l.addHosts(3)
	l.start(discovering(data, patient()...), hosts...)
	l.awaitCluster(hosts...)
	l.during(func(d *deposits) {
		for _, env := range [][]string{
			{"CLUSTER_SECRET=" + secret, "CLUSTER_SECRET_ALSO=" + next},
			{"CLUSTER_SECRET=" + next, "CLUSTER_SECRET_ALSO=" + secret},
			{"CLUSTER_SECRET=" + next},
		} {
			l.updateInPlace(d, hosts, func(*host) multinode.Program { return discovering(data, patient(env...)...) })
		}
	}).requireNoFailure()

	outdated := l.addHost()
	l.start(discovering(data), outdated)
	outdated.ErrLine(refusal + ".*secret")
	l.awaitCluster(hosts...)
}
