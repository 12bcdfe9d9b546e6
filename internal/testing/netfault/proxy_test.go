package netfault_test

import (
	"bytes"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/internal/testing/netfault"
	"github.com/troupe-go/troupe/internal/testing/ports"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echo starts a server that sends back what it receives, and returns its address.
func echo(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(c, c)
				_ = c.Close()
			}()
		}
	}()
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		<-done
	})
	return l.Addr().String()
}

func start(t *testing.T, target string) *netfault.Proxy {
	p, err := netfault.Start("127.0.0.1:0", target)
	require.NoError(t, err)
	t.Cleanup(p.Close)
	return p
}

func dial(t *testing.T, p *netfault.Proxy) net.Conn {
	c, err := net.Dial("tcp", p.Addr())
	require.NoError(t, err)
	require.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// there sends b on c, and reads the same number of bytes back.
func there(t *testing.T, c net.Conn, b []byte) []byte {
	t.Helper()
	go func() { _, _ = c.Write(b) }()
	got := make([]byte, len(b))
	_, err := io.ReadFull(c, got)
	require.NoError(t, err)
	return got
}

func TestTheProxyDelaysOrCorruptsDataAsItsFaultsSpecify(t *testing.T) {
	long := bytes.Repeat([]byte("0123456789abcdef"), 20_000)
	short := long[:2000]
	for title, c := range map[string]struct {
		faults netfault.Faults
		sent   []byte
		least  time.Duration
		other  bool // whether the data comes back damaged
	}{
		"no faults => every byte, in order":     {sent: long},
		"latency => both ways":                  {faults: netfault.Both(netfault.Direction{Latency: 60 * time.Millisecond}), sent: short, least: 120 * time.Millisecond},
		"jitter => order is kept":               {faults: netfault.Both(netfault.Direction{Jitter: 20 * time.Millisecond, Slice: 700}), sent: long},
		"slices of one byte":                    {faults: netfault.Both(netfault.Direction{Slice: 1}), sent: short},
		"a rate => no faster":                   {faults: netfault.Faults{Out: netfault.Direction{Rate: 10_000}}, sent: short, least: 180 * time.Millisecond},
		"bits flip => as many bytes, different": {faults: netfault.Faults{Back: netfault.Direction{Flip: 100}}, sent: short, other: true},
	} {
		t.Run(title, func(t *testing.T) {
			p := start(t, echo(t))
			p.Set(c.faults)
			began := time.Now()
			got := there(t, dial(t, p), c.sent)
			require.GreaterOrEqual(t, time.Since(began), c.least)
			require.Equal(t, c.other, !bytes.Equal(c.sent, got))
		})
	}
}

func TestDelayedBytesDelayNeitherHealNorClose(t *testing.T) {
	p := start(t, echo(t))
	c := dial(t, p)
	got := make([]byte, 3)
	sendDelayed := func() {
		p.Set(netfault.Faults{Out: netfault.Direction{Latency: time.Hour}})
		_, err := c.Write([]byte("one"))
		require.NoError(t, err)
		require.NoError(t, c.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
		_, err = c.Read(got)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
	}
	sendDelayed()
	p.Heal()
	_, err := io.ReadFull(c, got)
	require.NoError(t, err)
	require.Equal(t, "one", string(got))

	sendDelayed()
	p.Close()
	require.Zero(t, p.Live())
}

func TestHoldKeepsAndDropSwallows(t *testing.T) {
	p := start(t, echo(t))
	c := dial(t, p)
	require.Equal(t, []byte("one"), there(t, c, []byte("one")))
	p.Set(netfault.Faults{Back: netfault.Direction{Hold: true}})
	_, err := c.Write([]byte("two"))
	require.NoError(t, err)
	require.NoError(t, c.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
	_, err = c.Read(make([]byte, 1))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded, "held bytes don't arrive")
	require.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
	p.Set(netfault.Faults{})
	got := make([]byte, 3)
	_, err = io.ReadFull(c, got)
	require.NoError(t, err)
	require.Equal(t, "two", string(got), "they arrive when Hold ends")

	p.Set(netfault.Faults{Out: netfault.Direction{Drop: true}})
	require.Equal(t, 1, p.Live())
	_, err = c.Write([]byte("three"))
	require.NoError(t, err)
	require.NoError(t, c.(*net.TCPConn).CloseWrite())
	got, err = io.ReadAll(c)
	require.NoError(t, err)
	require.Empty(t, got, "the bytes are gone, the connection is not")
}

// connectionReset returns this system's error for a connection that the peer has reset.
func connectionReset() error {
	if runtime.GOOS == "windows" {
		return syscall.Errno(10054) // WSAECONNRESET
	}
	return syscall.ECONNRESET
}

func TestBreaking(t *testing.T) {
	t.Run("reset => the dialer's next read fails", func(t *testing.T) {
		p := start(t, echo(t))
		c := dial(t, p)
		there(t, c, []byte("one"))
		p.Reset()
		_, err := c.Read(make([]byte, 1))
		require.ErrorIs(t, err, connectionReset())
	})
	t.Run("half open => the dialer doesn't notice", func(t *testing.T) {
		p := start(t, echo(t))
		c := dial(t, p)
		there(t, c, []byte("one"))
		p.HalfOpen()
		_, err := c.Write([]byte("two"))
		require.NoError(t, err)
		require.NoError(t, c.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
		_, err = c.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	})
	t.Run("refuse => new ones end, old ones live", func(t *testing.T) {
		p := start(t, echo(t))
		old := dial(t, p)
		there(t, old, []byte("one"))
		p.Set(netfault.Faults{Refuse: true})
		requireTurnedAway(t, p)
		there(t, old, []byte("two"))
	})
	t.Run("one side closes => the other side ends after its last bytes", func(t *testing.T) {
		p := start(t, echo(t))
		p.Set(netfault.Both(netfault.Direction{Slice: 3, Jitter: time.Millisecond}))
		c := dial(t, p)
		_, err := c.Write([]byte("the last words"))
		require.NoError(t, err)
		require.NoError(t, c.(*net.TCPConn).CloseWrite())
		got, err := io.ReadAll(c)
		require.NoError(t, err)
		require.Equal(t, "the last words", string(got))
	})
	t.Run("no listener at the target => the dialer's connection ends", func(t *testing.T) {
		requireTurnedAway(t, start(t, ports.ForTest(t)))
	})
}

// requireTurnedAway requires that a new connection is reset, at once or when it is used.
func requireTurnedAway(t *testing.T, p *netfault.Proxy) {
	t.Helper()
	c, err := net.Dial("tcp", p.Addr())
	if err == nil {
		_, err = c.Read(make([]byte, 1))
		_ = c.Close()
	}
	require.ErrorIs(t, err, connectionReset())
}
