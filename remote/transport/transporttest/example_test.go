package transporttest_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/remote/transport/transporttest"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Call Run from a test function to check a transport implementation.
func Example() {
	_ = func(t *testing.T) {
		transporttest.Run(t, func(*testing.T) (dialer, listener transport.Transport, addr string) {
			return &transport.TCP{}, &transport.TCP{}, "127.0.0.1:0"
		})
	}
	// Output:
}

func TestTCPPassesTheTransportSuite(t *testing.T) {
	for title, tcp := range map[string]*transport.TCP{"polling where it is worth it": {}, "waiting": {Poll: -1}} {
		t.Run(title, func(t *testing.T) {
			transporttest.Run(t, func(t *testing.T) (dialer, listener transport.Transport, addr string) {
				return tcp, tcp, ports.ForTest(t)
			})
		})
	}
}

func TestTLSPassesTheTransportSuite(t *testing.T) {
	ca, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	if err := dir.Trust(ca); err != nil {
		t.Fatal(err)
	}
	if err := dir.Show(ca.Issue()); err != nil {
		t.Fatal(err)
	}
	keys, err := transport.LoadKeys(dir.Files())
	if err != nil {
		t.Fatal(err)
	}
	transporttest.Run(t, func(t *testing.T) (dialer, listener transport.Transport, addr string) {
		tcp := &transport.TCP{TLS: keys.TLS()}
		return tcp, tcp, ports.ForTest(t)
	})
}

func TestMemnetPassesTheTransportSuite(t *testing.T) {
	transporttest.Run(t, func(*testing.T) (dialer, listener transport.Transport, addr string) {
		net := memnet.New()
		return net.Node("a:1"), net.Node("b:1"), "b:1"
	})
}
