package cluster_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/measured"
	"github.com/troupe-go/troupe/internal/testing/rawpeer"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/remote"
)

var (
	hostileConns = flag.Int("hostile.connections", 300, "connections of each attack on the port of a live cluster")
	hostileCalm  = flag.Duration("hostile.calm", 0, "if set, measure asks for this long without an attack, and then during each attack")
)

// The bad inputs come from this address. The nodes share another one, so the limits for
// one host don't affect them.
const hostileHost = "127.0.0.2"

// The nodes' handshake timeouts. Tests that attack the handshake itself use the short one.
const (
	shortGreet = time.Second
	longGreet  = 30 * time.Second
)

// A cluster must survive these attacks on its port. Each is made on a live cluster, which must
// go on serving:
//
//	random bytes, also after the magic; other protocols; slow and silent peers;
//	lengths; frames of unknown kinds; bodies that are invalid, or unpack to a
//	thousand times their size; names with line ends and escapes
//	                                                     TestHostilePort, TestHostilePortWithTLS
//	forged senders, ends and acknowledgements            TestHostilePort (members), TestHostilePortWithSecrets (clients)
//	replay, reflection, downgrade, wrong identities      TestHostilePortWithSecrets
//	everything that clients may not do                   TestHostilePortWithSecrets
//	a flood of connections                               TestHostilePortWithSecrets
//	certificates, of dialers and of listeners            TestHostilePortWithTLS, TestFalseNames
//	certificates and secrets that change under load      TestRotationUnderLoad
//	no descriptors left                                  TestOutOfDescriptorsInACluster
//	poison, and more than an actor can take              TestAFloodToOneActor
//
// The port of package management isn't attacked here. -hostile.connections says how many
// connections each attack makes, -hostile.calm measures how long asks take meanwhile.

// victim is a cluster of three nodes over real sockets, which must keep serving requests while it is
// attacked.
type victim struct {
	t      *testing.T
	nodes  []*cluster.Cluster
	target string               // the address of the first node
	config func() remote.Config // returns the remoting configuration of each node
	log    *lines
	served chan struct{} // receives a value for each right answer
	stop   chan struct{}
	done   sync.WaitGroup
	tookMu sync.Mutex
	took   []time.Duration // durations of asks since the last call of latencies
}

type (
	whoAreYou struct{ actor.Returns[hereIAm] }
	hereIAm   struct{ Addr string }
)

// lines is a log that counts its lines.
type lines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// count returns how many lines there are.
func (l *lines) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Count(l.text.Bytes(), []byte("\n"))
}

func newVictim(t *testing.T, cfg remote.Config) *victim {
	t.Helper()
	return newVictimOf(t, func() remote.Config { return cfg })
}

func newVictimOf(t *testing.T, config func() remote.Config) *victim {
	t.Helper()
	second, err := net.Listen("tcp", hostileHost+":0")
	if err != nil {
		t.Skip("needs a second address of the loopback interface: ", err)
	}
	require.NoError(t, second.Close())
	v := &victim{t: t, config: config, log: &lines{}, served: make(chan struct{}), stop: make(chan struct{})}
	first := v.open(nil)
	v.target = first.Self().Addr
	v.open([]string{first.Self().Addr})
	v.open([]string{first.Self().Addr})
	v.requireUp(20 * time.Second)
	for i, n := range v.nodes { // so that all connections exist
		v.requireAnswer(n.System(), v.nodes[(i+1)%3].Self().Addr)
		v.requireAnswer(n.System(), v.nodes[(i+2)%3].Self().Addr)
	}
	for i, n := range v.nodes {
		v.done.Go(func() { v.load(n, v.nodes[(i+1)%3].Self().Addr) })
	}
	t.Cleanup(func() {
		close(v.stop)
		v.done.Wait()
		for _, n := range v.nodes {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			require.NoError(t, n.System().Stop(ctx))
			cancel()
		}
	})
	return v
}

// requireAnswer requires that a node answers another system.
func (v *victim) requireAnswer(from *actor.System, addr string) {
	v.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	answer, err := actor.Ask(ctx, from.RefAt(addr, "/user/echo"), whoAreYou{})
	require.NoError(v.t, err)
	require.Equal(v.t, addr, answer.Addr)
}

func (v *victim) open(seeds []string) *cluster.Cluster {
	v.t.Helper()
	cfg := v.config()
	if cfg.HandshakeTimeout == 0 {
		cfg.HandshakeTimeout = longGreet
	}
	log := zerolog.New(v.log).Level(zerolog.InfoLevel)
	sys, err := actor.NewSystem("town", actor.Config{Logger: &log})
	require.NoError(v.t, err)
	require.NoError(v.t, codec.Register[whoAreYou](sys.Registry(), "test.whoAreYou"))
	require.NoError(v.t, codec.Register[hereIAm](sys.Registry(), "test.hereIAm"))
	cl, err := cluster.Open(sys, cluster.Config{Listen: "127.0.0.1:0", Seeds: seeds, Remote: cfg})
	require.NoError(v.t, err)
	_, err = sys.Spawn("echo", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if _, ok := ctx.Message().(whoAreYou); ok {
				ctx.Reply(hereIAm{cl.Self().Addr})
			}
		})
	})
	require.NoError(v.t, err)
	v.nodes = append(v.nodes, cl)
	return cl
}

// load sends asks from one node to the one at an address until the test ends.
func (v *victim) load(from *cluster.Cluster, to string) {
	ref := from.System().RefAt(to, "/user/echo")
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-v.stop:
			return
		case <-tick.C:
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		asked := time.Now()
		answer, err := actor.Ask(ctx, ref, whoAreYou{})
		cancel()
		v.tookMu.Lock()
		v.took = append(v.took, time.Since(asked))
		v.tookMu.Unlock()
		if err != nil || answer.Addr != to {
			v.t.Errorf("while attacked: %v, %v", answer, err)
			return
		}
		select {
		case v.served <- struct{}{}:
		default: // no test is waiting
		}
	}
}

// requireUp waits until every node sees all nodes as Up.
func (v *victim) requireUp(limit time.Duration) {
	v.t.Helper()
	v.requireMembers(limit, len(v.nodes))
	for _, n := range v.nodes {
		require.NoError(v.t, n.Err())
	}
}

// requireMembers waits until every node sees count members, all of them Up and reachable.
func (v *victim) requireMembers(limit time.Duration, count int) {
	v.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	whole := func(view membership.View) bool {
		return len(view.Members()) == count && len(view.Unreachable()) == 0 &&
			!slices.ContainsFunc(view.Members(), func(m membership.Member) bool { return m.Status != membership.Up })
	}
	for _, n := range v.nodes {
		up := false
		for range n.Events(ctx) {
			up = whole(n.State())
			if up {
				break
			}
		}
		require.True(v.t, up, "%v sees %v, unreachable %v, ended: %v", n.Self(), n.Members(), n.State().Unreachable(), n.Err())
	}
}

// requireServing requires that the cluster has all its members and answers requests.
func (v *victim) requireServing() {
	v.t.Helper()
	v.requireUp(10 * time.Second)
	v.requireAnswers()
}

func (v *victim) requireAnswers() {
	v.t.Helper()
	for range 20 {
		hear(v, "the cluster answers", v.served)
	}
}

// stats returns the counts of the target.
func (v *victim) stats() remote.Stats { return v.nodes[0].Remote().Stats() }

// until polls for a condition that no event reports.
func (v *victim) until(what string, holds func() bool) {
	v.t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for late := time.Now().Add(20 * time.Second); !holds(); <-tick.C {
		require.True(v.t, time.Now().Before(late), what)
	}
}

// knock connects to the target from hostileHost.
func (v *victim) knock() (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(hostileHost)}, Timeout: 10 * time.Second}
	c, err := d.Dial("tcp", v.target)
	if err == nil {
		err = c.SetDeadline(time.Now().Add(20 * time.Second))
	}
	return c, err
}

// requireClosed sends bytes on a new connection and requires that the other end closes
// it.
func (v *victim) requireClosed(input []byte) {
	v.t.Helper()
	c, err := v.knock()
	require.NoError(v.t, err)
	defer c.Close()       //nolint:errcheck // it is closed by the other end
	_, _ = c.Write(input) // it may be closed before all is written
	_, err = io.Copy(io.Discard, c)
	require.NotErrorIs(v.t, err, os.ErrDeadlineExceeded, "the node must close it")
}

// many calls attack as often as the flag -hostile.connections specifies. It runs as many calls at a
// time as a node tolerates connections from one host.
func (v *victim) many(attack func(rng *rand.Rand)) {
	const atOnce = 100
	var all sync.WaitGroup
	for i := range atOnce {
		all.Go(func() {
			rng := rand.New(rand.NewPCG(1, uint64(i)))
			for range *hostileConns / atOnce {
				attack(rng)
			}
		})
	}
	all.Wait()
}

// TestHostilePort sends the port of a live cluster the input that strangers and broken or malicious
// peers might send. The cluster must keep serving, lose no node and leak no resources.
func TestHostilePort(t *testing.T) {
	short.Skip(t, "it is a stress test")
	v := newVictim(t, remote.Config{HandshakeTimeout: shortGreet, AcceptRate: -1}) // so that none of the connections is refused
	attacks := []struct {
		title string
		run   func()
	}{
		{"random bytes", func() {
			v.many(func(rng *rand.Rand) {
				b := make([]byte, 1+rng.IntN(300))
				for i := range b {
					b[i] = byte(rng.Uint32())
				}
				v.requireClosed(b)
			})
		}},
		{"random bytes behind the magic", func() {
			v.many(func(rng *rand.Rand) {
				b := make([]byte, 1+rng.IntN(300))
				for i := range b {
					b[i] = byte(rng.Uint32())
				}
				v.requireClosed(append([]byte("TRP1\x00\x00\x00\x40\x01"), b...))
			})
		}},
		{"other protocols", func() {
			before, began := v.log.count(), time.Now()
			v.many(func(*rand.Rand) {
				for _, said := range []string{"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "SSH-2.0-OpenSSH_9.9\r\n", "PRI * HTTP/2.0\r\n\r\n"} {
					v.requireClosed([]byte(said))
				}
			})
			require.Less(v.t, v.log.count()-before, 20+10*int(time.Since(began)/time.Second), "a few lines a second are logged")
			c, err := v.knock()
			require.NoError(v.t, err)
			defer c.Close() //nolint:errcheck // it failed anyway
			err = tls.Client(c, &tls.Config{InsecureSkipVerify: true}).Handshake()
			require.Error(v.t, err)
			require.NotErrorIs(v.t, err, os.ErrDeadlineExceeded)
		}},
		{"lengths", func() {
			v.requireClosed([]byte("TRP1\x00\x00\x00\x01\x01")) // an empty hello
			for _, n := range []uint32{0, 4<<10 + 1, 1<<31 - 1, 1 << 31, 1<<32 - 1} {
				v.requireClosed(binary.BigEndian.AppendUint32([]byte("TRP1"), n))
			}
		}},
		{"slow ones, while a node joins", func() {
			var attack sync.WaitGroup
			attack.Go(v.slowloris)
			v.open([]string{v.target})
			v.requireUp(10 * time.Second)
			attack.Wait()
		}},
		{"silent ones", func() { v.many(func(*rand.Rand) { v.requireClosed(nil) }) }},
		{"frames of unknown kinds", func() {
			c := v.introduced(1)
			lines, junk := v.log.count(), bytes.Repeat(rawpeer.Frame(200, 1, 2, 3), 1000)
			for {
				if _, err := c.Write(junk); err != nil {
					require.NotErrorIs(v.t, err, os.ErrDeadlineExceeded, "the node must close it")
					break
				}
			}
			require.Less(v.t, v.log.count(), lines+10)
		}},
		{"invalid bodies", func() {
			c := v.introduced(1)
			deep := bytes.Repeat([]byte{0x91}, 10_000)   // nested arrays
			huge := []byte{0xdd, 0x3b, 0x9a, 0xca, 0x00} // an array of 1e9 elements
			lines, barred := v.log.count(), v.stats().Throttled
			for { // many of these a second can't be an accident
				_, err := c.Write(bytes.Join([][]byte{message("test.hereIAm", deep...), message("test.hereIAm", huge...),
					message("no.such.type", 1, 2, 3), message("test.hereIAm")}, nil))
				if err != nil {
					require.NotErrorIs(v.t, err, os.ErrDeadlineExceeded, "the node must close it")
					break
				}
			}
			require.Equal(v.t, barred+1, v.stats().Throttled)
			v.requireServing()
			require.Less(v.t, v.log.count(), lines+400, "dead letters are logged one by one up to a number, then counted")
		}},
		{"bodies that unpack to a thousand times their size", func() {
			for _, claimed := range []uint64{1 << 30, 1 << 20, 1<<63 - 1} {
				c := v.introduced(1)
				packed := append(binary.AppendUvarint(nil, claimed), 0, 'a', 0x15, 1, 0, 0xff, 0xff)
				body := append([]byte{0x40, 10}, "/user/echo"...)
				body = append(append(body, 0, 12), "test.hereIAm"...)
				_, err := c.Write(rawpeer.Frame(rawpeer.KindMessage, append(body, packed...)...))
				require.NoError(v.t, err)
				_, err = io.Copy(io.Discard, c)
				require.NotErrorIs(v.t, err, os.ErrDeadlineExceeded, "the node must close it")
			}
		}},
		{"forged senders and ends", func() {
			g, other, before := v.guest(v.address()), v.nodes[1], v.stats()
			g.Stream = 0
			c := v.enter(g, "").c
			forged := messageFrom("/user/echo", g.Addr, g.UID-1, "test.whoAreYou") // in the name of the previous incarnation
			ended := systemFrame(1, systemTerminated, other.System().UID(), "/system/x", "/user/echo")
			for range 100 {
				_, err := c.Write(bytes.Join([][]byte{forged, ended, rawpeer.Frame(rawpeer.KindAck, 0xff, 0x7f), rawpeer.Frame(rawpeer.KindNack, 1)}, nil))
				require.NoError(v.t, err)
			}
			v.until("100 forged ones are counted, and 200 acknowledgements of nothing", func() bool {
				s := v.stats()
				return s.Forged == before.Forged+100 && s.Skipped == before.Skipped+200
			})
		}},
		{"names with line ends and escapes", func() {
			c := v.introduced(1)
			_, err := c.Write(message("\n{\"level\":\"fatal\"}\x1b[31m%s%n"))
			require.NoError(v.t, err)
		}},
	}
	for _, a := range attacks {
		v.bears(a.title, a.run)
	}
	v.requireCleanLog()
}

// bears runs an attack as a subtest. Afterwards the cluster must still have all its members, answer
// requests, and have leaked nothing.
func (v *victim) bears(title string, attack func()) {
	v.t.Helper()
	whole := v.t
	whole.Run(title, func(t *testing.T) {
		v.t = t
		defer func() { v.t = whole }()
		before := v.measure()
		if *hostileCalm > 0 {
			v.latencies()
			<-time.After(*hostileCalm)
			t.Logf("asks while it is calm: %s", v.latencies())
		}
		attack()
		if *hostileCalm > 0 {
			t.Logf("asks during the attack: %s", v.latencies())
		}
		v.requireServing()
		v.requireNoGrowth(before)
	})
}

// storm opens connections faster than the target accepts them, until some are shed. A new node must be
// able to join afterwards.
func (v *victim) storm() {
	shed := v.stats().Shed
	v.until("some are shed", func() bool {
		v.many(func(*rand.Rand) {
			if c, err := v.knock(); err == nil {
				_ = c.Close()
			}
		})
		return v.stats().Shed > shed
	})
	v.open([]string{v.target})
	v.requireUp(10 * time.Second)
}

// latencies describes how long asks have taken since the last call.
func (v *victim) latencies() string {
	v.tookMu.Lock()
	took := v.took
	v.took = nil
	v.tookMu.Unlock()
	if len(took) == 0 {
		return "none"
	}
	slices.Sort(took)
	return fmt.Sprintf("%d, half of them within %v, 99 %% within %v", len(took), took[len(took)/2], took[len(took)*99/100])
}

// requireCleanLog requires that no input of an attacker has broken out of its log line.
func (v *victim) requireCleanLog() {
	v.t.Helper()
	v.log.mu.Lock()
	defer v.log.mu.Unlock()
	for line := range bytes.SplitSeq(bytes.TrimSpace(v.log.text.Bytes()), []byte("\n")) {
		require.True(v.t, json.Valid(line), "a line of the log is one object: %q", line)
		require.Less(v.t, len(line), 4<<10)
		require.NotContains(v.t, string(line), "\x1b")
	}
}

// slowloris sends one byte at a time, each just before a timeout.
func (v *victim) slowloris() {
	v.many(func(*rand.Rand) {
		c, err := v.knock()
		require.NoError(v.t, err)
		defer c.Close() //nolint:errcheck // it is closed by the other end
		began := time.Now()
		tick := time.NewTicker(shortGreet / 10)
		defer tick.Stop()
		for _, b := range append([]byte("TRP1\x00\x00\x08\x00\x01"), make([]byte, 2048)...) {
			if _, err = c.Write([]byte{b}); err != nil {
				break
			}
			<-tick.C
		}
		require.Error(v.t, err, "the time for a handshake is absolute")
		measured.AtMost(v.t, time.Since(began), 20*shortGreet, "the time until the node hangs up")
	})
}

type resources struct {
	goroutines int
	heap       uint64
}

func (v *victim) measure() resources {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return resources{runtime.NumGoroutine(), m.HeapAlloc}
}

// events returns a channel with the events of a type that a node publishes, until stop is
// called.
func events[E any](v *victim, n *cluster.Cluster) (got chan E, stop func()) {
	v.t.Helper()
	got = make(chan E, 100)
	pid, err := n.System().Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if e, ok := ctx.Message().(E); ok {
				got <- e
			}
		})
	})
	require.NoError(v.t, err)
	actor.Subscribe[E](n.System(), pid)
	return got, func() { n.System().StopActor(pid) }
}

// hear receives the next value from a channel.
func hear[T any](v *victim, what string, from <-chan T) T {
	v.t.Helper()
	select {
	case m := <-from:
		return m
	case <-time.After(20 * time.Second):
		require.FailNow(v.t, "it doesn't happen: "+what)
		panic("unreachable")
	}
}

// requireNoGrowth requires that an attack leaves no resources in use. An additional node
// has its own goroutines.
func (v *victim) requireNoGrowth(before resources) {
	v.t.Helper()
	const slack = 60
	v.until("as many goroutines as before", func() bool { return runtime.NumGoroutine() <= before.goroutines+slack })
	measured.AtMost(v.t, v.measure().heap, before.heap+16<<20, "bytes of the heap")
}
