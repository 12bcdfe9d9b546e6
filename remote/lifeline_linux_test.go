package remote_test

import (
	"bufio"
	"context"
	"crypto/x509"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/testing/netfault"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// The environment of a monitored process.
const (
	monitoredEnv = "TROUPE_TEST_MONITORED"
	keysEnv      = "TROUPE_TEST_KEYS"
	advertiseEnv = "TROUPE_TEST_ADVERTISE"
)

func keeperOf(n *node) lifeline.Keeper {
	k, err := ended.Lifelines(n.sys)
	require.NoError(n.t, err)
	return k
}

// TestMonitoredProcess is the child process of the tests below. It runs a node that executes commands
// from its standard input.
func TestMonitoredProcess(t *testing.T) {
	if os.Getenv(monitoredEnv) == "" {
		return
	}
	var revoked atomic.Bool
	var keys *transport.Keys
	tcp := &transport.TCP{}
	if dir := os.Getenv(keysEnv); dir != "" {
		var err error
		keys, err = transport.LoadKeys(testca.Dir(dir).Files())
		require.NoError(t, err)
		tcp.TLS = keys.TLS()
		tcp.TLS.Revoked = func(*x509.Certificate) bool { return revoked.Load() }
	}
	n := start(t, remote.Config{Transport: tcp, Advertise: os.Getenv(advertiseEnv), Secrets: []remote.Secret{sharedSecret(t, "old")}})
	keeperOf(n).Enable()
	fmt.Printf("bound to %s\nuid %d\n", n.rem.Bound(), n.sys.UID())
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		switch words := strings.Fields(in.Text()); words[0] {
		case "reload":
			require.NoError(t, keys.Reload())
		case "revoke":
			revoked.Store(true)
			n.rem.RevalidateCertificates()
			revoked.Store(false)
		case "secret":
			require.NoError(t, n.rem.SetSecrets(sharedSecret(t, "new"), sharedSecret(t, "old")))
		case "quarantine":
			uid, err := strconv.ParseUint(words[2], 10, 64)
			require.NoError(t, err)
			n.rem.Quarantine(words[1], uid)
		case "stop":
			n.stop()
			runtime.GC()
		}
		fmt.Printf("done (%s)\n", in.Text())
	}
}

// monitor is a node with a lifeline to a child process.
type monitor struct {
	*node
	child  *childProcess
	peer   lifeline.Peer
	ended  *inbox
	logged chan struct{}
	ca     authority
	dir    testca.Dir
}

// withMonitor runs a test without and with TLS. proxied puts a proxy in front of the child.
func withMonitor(t *testing.T, proxied bool, test func(t *testing.T, m *monitor, proxy *netfault.Proxy)) {
	for title, secure := range map[string]bool{"secret": false, "TLS": true} {
		t.Run(title, func(t *testing.T) {
			m, tcp, env := &monitor{ca: newAuthority(), logged: make(chan struct{}, 1)}, &transport.TCP{}, []string{monitoredEnv + "=1"}
			if secure {
				m.dir, tcp.TLS = testca.Dir(t.TempDir()), m.ca.node()
				m.ca.write(t, m.dir, m.ca.Issue())
				env = append(env, keysEnv+"="+string(m.dir))
			}
			proxy, err := netfault.Start(ports.ForTest(t), "")
			require.NoError(t, err)
			t.Cleanup(proxy.Close)
			if proxied {
				env = append(env, advertiseEnv+"="+proxy.Addr())
			}
			m.child = startChild(t, "TestMonitoredProcess", env...)
			m.peer.Addr = m.child.line(`bound to (\S+)`)
			m.peer.UID, err = strconv.ParseUint(m.child.line(`uid (\d+)`), 10, 64)
			require.NoError(t, err)
			if proxied {
				proxy.SetTarget(m.peer.Addr)
				m.peer.Addr = proxy.Addr()
			}
			log := zerolog.New(m).Level(zerolog.DebugLevel)
			m.node = startOn(t, actor.Config{Logger: &log}, remote.Config{Transport: tcp, Secrets: []remote.Secret{sharedSecret(t, "old")}, FlushTimeout: 100 * time.Millisecond})
			m.ended = subscribe[lifeline.Ended](m.node, "ended")
			keeperOf(m.node).Keep([]lifeline.Peer{m.peer})
			m.rem.Probe(m.peer.Addr)
			test(t, m, proxy)
		})
	}
}

func (m *monitor) await(what string, holds func() bool) {
	m.t.Helper()
	for late := time.After(wait); !holds(); {
		select {
		case <-m.logged:
		case <-late:
			require.FailNow(m.t, "waited in vain", what)
		}
	}
}

// Write receives the monitor's log, and signals each line. Every change of a lifeline is logged.
func (m *monitor) Write(line []byte) (int, error) {
	select {
	case m.logged <- struct{}{}:
	default: // a signal is pending
	}
	return len(line), nil
}

func (m *monitor) awaitState(want lifeline.State) {
	m.t.Helper()
	m.await("the state of the lifeline", func() bool { return keeperOf(m.node).Reports()[0].State == want })
}

func (m *monitor) command(line string) {
	_, err := fmt.Fprintln(m.child.stdin, line)
	require.NoError(m.t, err)
	m.child.line(`done \((` + line + `)\)`)
}

// survives requires that event breaks the lifeline's connection without counting as proof of death.
func (m *monitor) survives(what string, event func()) {
	m.t.Helper()
	m.awaitState(lifeline.Direct)
	retried := remote.LifelineRetried(m.rem)
	event()
	m.await(what, retried)
	require.Empty(m.t, m.ended.ch, what)
}

func TestADirectLifelineReportsAKilledPeerAsEnded(t *testing.T) {
	withMonitor(t, false, func(t *testing.T, m *monitor, _ *netfault.Proxy) {
		m.awaitState(lifeline.Direct)
		m.child.kill()
		m.ended.expect(lifeline.Ended{Peer: m.peer})
	})
}

func TestFreezeIsNoProof(t *testing.T) {
	withMonitor(t, false, func(t *testing.T, m *monitor, _ *netfault.Proxy) {
		m.awaitState(lifeline.Direct)
		require.NoError(t, m.child.cmd.Process.Signal(syscall.SIGSTOP))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err := m.rem.Spawn(ctx, m.peer.Addr, remote.SpawnRequest{Kind: "any"})
		require.Error(t, err)
		require.Equal(t, lifeline.Direct, keeperOf(m.node).Reports()[0].State)
		require.Empty(t, m.ended.ch)
		m.child.kill()
		m.ended.expect(lifeline.Ended{Peer: m.peer})
	})
}

func TestRotationIsNoProof(t *testing.T) {
	withMonitor(t, false, func(t *testing.T, m *monitor, _ *netfault.Proxy) {
		m.survives("a new secret", func() {
			m.command("secret")
			require.NoError(t, m.rem.SetSecrets(sharedSecret(t, "new")))
			m.rem.RotateConnections(0)
		})
		if m.dir != "" {
			m.survives("a new certificate", func() {
				m.ca.write(t, m.dir, m.ca.Issue())
				m.command("reload")
				m.rem.RotateConnections(0)
			})
			m.survives("the monitor's certificate is revoked", func() { m.command("revoke") })
		}
		m.awaitState(lifeline.Direct)
		m.child.kill()
		m.ended.expect(lifeline.Ended{Peer: m.peer})
	})
}

func TestQuarantineIsNoProof(t *testing.T) {
	withMonitor(t, false, func(t *testing.T, m *monitor, _ *netfault.Proxy) {
		m.survives("quarantine", func() { m.command(fmt.Sprint("quarantine ", m.rem.Addr(), " ", m.sys.UID())) })
	})
}

func TestStopIsNoProof(t *testing.T) {
	withMonitor(t, false, func(t *testing.T, m *monitor, _ *netfault.Proxy) {
		m.survives("the system stops in a process that goes on", func() { m.command("stop") })
	})
}

func TestEndOfAProxyIsNoProof(t *testing.T) {
	withMonitor(t, true, func(t *testing.T, m *monitor, proxy *netfault.Proxy) {
		m.awaitState(lifeline.Indirect)
		failed := subscribe[remote.NotConnected](m.node, "failed")
		proxy.Close()
		m.rem.Probe(m.peer.Addr)
		failed.next()
		report := keeperOf(m.node).Reports()[0]
		require.Equal(t, lifeline.Indirect, report.State)
		require.Contains(t, report.Detail, "a proxy is between the nodes")
		require.Empty(t, m.ended.ch)
	})
}
