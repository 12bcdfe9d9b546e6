package bootstrap_test

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/bootstrap"
)

// record is the type and the data of a DNS record (RFC 1035, section 3.2; RFC 2782).
type record struct {
	kind uint16
	data []byte
}

const (
	kindA    = 1
	kindAAAA = 28
	kindSRV  = 33
)

func address(text string) record {
	ip := netip.MustParseAddr(text)
	if ip.Is4() {
		return record{kindA, ip.AsSlice()}
	}
	return record{kindAAAA, ip.AsSlice()}
}

func srv(target string, port uint16) record {
	data := binary.BigEndian.AppendUint16(make([]byte, 4), port) // after priority and weight
	for label := range strings.SplitSeq(strings.TrimSuffix(target, "."), ".") {
		data = append(append(data, byte(len(label))), label...)
	}
	return record{kindSRV, append(data, 0)}
}

// names is a DNS server on a real socket.
type names struct {
	conn net.PacketConn
	mu   sync.Mutex
	all  map[string][]record
	code byte   // response code to send; 0 selects the normal one
	only uint16 // the query type to which code applies; 0 means all types
}

func startNames(t *testing.T) *names {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	n := &names{conn: conn, all: map[string][]record{}}
	var served sync.WaitGroup
	served.Go(n.serve)
	t.Cleanup(func() {
		_ = conn.Close()
		served.Wait()
	})
	return n
}

func (n *names) resolver() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", n.conn.LocalAddr().String())
	}}
}

func (n *names) add(name string, records ...record) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.all[name] = append(n.all[name], records...)
}

func (n *names) fail(code byte, only uint16) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.code, n.only = code, only
}

func (n *names) serve() {
	question := make([]byte, 1500)
	for {
		size, from, err := n.conn.ReadFrom(question)
		if err != nil {
			return
		}
		if size > 12 {
			_, _ = n.conn.WriteTo(n.answer(question[:size]), from)
		}
	}
}

// answer returns the answer to a message with one question.
func (n *names) answer(q []byte) []byte {
	name, at := "", 12
	for q[at] != 0 {
		name += string(q[at+1:at+1+int(q[at])]) + "."
		at += 1 + int(q[at])
	}
	kind, end := binary.BigEndian.Uint16(q[at+1:]), at+5
	n.mu.Lock()
	defer n.mu.Unlock()
	records, known := n.all[strings.ToLower(name)]
	code := n.code
	if n.only != 0 && n.only != kind {
		code = 0
	}
	if code == 0 && !known {
		code = 3 // no such name
	}
	answer := append([]byte{q[0], q[1], 0x85, 0x80 | code, 0, 1, 0, 0, 0, 0, 0, 0}, q[12:end]...)
	for _, r := range records {
		if r.kind != kind || code != 0 {
			continue
		}
		answer[7]++
		answer = append(answer, 0xc0, 12) // the name in the question
		answer = binary.BigEndian.AppendUint16(answer, kind)
		answer = append(answer, 0, 1, 0, 0, 0, 0) // internet, not to be cached
		answer = binary.BigEndian.AppendUint16(answer, uint16(len(r.data)))
		answer = append(answer, r.data...)
	}
	return answer
}

func TestDNSResolvesAddressAndSRVRecordsAndReportsServerFailures(t *testing.T) {
	n, ctx := startNames(t), context.Background()
	n.add("shop.test.", address("10.0.0.1"), address("10.0.0.2"), address("fd00::1"))
	n.add("_bootstrap._tcp.shop.test.", srv("a.shop.test.", 8558), srv("b.shop.test.", 8559), srv("gone.shop.test.", 1))
	n.add("a.shop.test.", address("10.0.0.1"))
	n.add("b.shop.test.", address("10.0.0.1"))

	for _, test := range []struct {
		dns  bootstrap.DNS
		want []string
	}{
		{bootstrap.DNS{Name: "shop.test.", Port: 8558}, []string{"10.0.0.1:8558", "10.0.0.2:8558", "[fd00::1]:8558"}},
		{bootstrap.DNS{Name: "shop.test.", Port: 8558, Network: "ip6"}, []string{"[fd00::1]:8558"}},
		{bootstrap.DNS{Name: "_bootstrap._tcp.shop.test."}, []string{"10.0.0.1:8558", "10.0.0.1:8559"}},
		{bootstrap.DNS{Name: "nothing.test.", Port: 8558}, nil},
		{bootstrap.DNS{Name: "_bootstrap._tcp.nothing.test."}, nil},
	} {
		test.dns.Resolver = n.resolver()
		found, err := test.dns.ContactPoints(ctx)
		require.NoError(t, err)
		require.ElementsMatch(t, test.want, found)
	}

	n.fail(2, 0) // the server has a problem
	for _, port := range []uint16{0, 8558} {
		_, err := bootstrap.DNS{Name: "shop.test.", Port: port, Resolver: n.resolver()}.ContactPoints(ctx)
		require.ErrorContains(t, err, "shop.test.")
	}
}

func TestAFailedQueryIsNoEmptyList(t *testing.T) {
	const serverFailure, refused = 2, 5
	n := startNames(t)
	n.add("v4.test.", address("10.0.0.1"))
	n.add("v6.test.", address("fd00::1"))
	for _, code := range []byte{serverFailure, refused} {
		for name, kind := range map[string]uint16{"v4.test": kindA, "v6.test": kindAAAA} {
			n.fail(code, kind)
			for range 5 { // the two queries of a lookup race
				_, err := bootstrap.DNS{Name: name + ".", Port: 1, Resolver: n.resolver()}.ContactPoints(t.Context())
				require.ErrorContains(t, err, "server misbehaving", name)
			}
		}
	}
	n.fail(serverFailure, kindAAAA)
	found, err := bootstrap.DNS{Name: "v4.test.", Port: 1, Resolver: n.resolver()}.ContactPoints(t.Context())
	require.NoError(t, err, "a server that can't do IPv6")
	require.Equal(t, []string{"10.0.0.1:1"}, found)

	for _, name := range []string{"", "v4.test:8558", "http://v4.test", "v4.test,v6.test"} {
		_, err := bootstrap.DNS{Name: name, Port: 1, Resolver: n.resolver()}.ContactPoints(t.Context())
		require.ErrorContains(t, err, "want one name", name)
	}
}
