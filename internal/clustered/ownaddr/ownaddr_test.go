package ownaddr

import (
	"errors"
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestCompleteLooksUpTheOwnAddressOnlyIfNoHostIsGiven(t *testing.T) {
	for _, c := range []struct{ listen, advertise, found, bind, known string }{
		{":2551", "", "10.0.0.1", "0.0.0.0:2551", "10.0.0.1:2551"},
		{":2552", "", "fd00::1", "0.0.0.0:2552", "[fd00::1]:2552"},
		{"[::]:2551", "", "10.0.0.1", "[::]:2551", "10.0.0.1:2551"},
		{"0.0.0.0:0", "", "10.0.0.1", "10.0.0.1:0", ""},
		{":2551", "gateway:32551", "", "0.0.0.0:2551", "gateway:32551"},
		{"127.0.0.1:2551", "", "", "127.0.0.1:2551", ""},
		{"node-1:2551", "", "", "node-1:2551", ""},
		{"2551", "", "", "2551", ""},
	} {
		// Where found is empty, a call of the function would fail the test.
		bind, known, err := Complete(c.listen, c.advertise, func() (netip.Addr, error) { return netip.ParseAddr(c.found) })
		require.NoError(t, err, c)
		require.Equal(t, []string{c.bind, c.known}, []string{bind, known}, c)
	}
}

func machine(addrs ...[]string) func() ([]Interface, error) {
	var all []Interface
	for i, list := range addrs {
		all = append(all, Interface{Name: "eth" + string(rune('0'+i))})
		for _, a := range list {
			all[i].Addrs = append(all[i].Addrs, netip.MustParseAddr(a))
		}
	}
	return func() ([]Interface, error) { return all, nil }
}

func TestFindPrefersTheAddressThatReachesTheDatabase(t *testing.T) {
	from := func(ip string) net.Addr { return &net.TCPAddr{IP: net.ParseIP(ip), Port: 40000} }
	several := machine([]string{"10.0.0.1"}, []string{"172.17.0.1"})
	for name, c := range map[string]struct {
		toDatabase net.Addr
		interfaces func() ([]Interface, error)
		want       string
	}{
		"the database is on another machine": {from("172.17.0.1"), several, "172.17.0.1"},
		"it is reached by IPv6":              {from("fd00::1"), several, "fd00::1"},
		"a sidecar on a dual-stack pod":      {from("::1"), machine([]string{"fe80::1", "fd00::1", "10.0.0.1"}), "10.0.0.1"},
		"a socket, and a link-local device":  {&net.UnixAddr{}, machine([]string{"169.254.172.2"}, []string{"fd00::1"}), "fd00::1"},
		"a file, and no network":             {nil, machine(), "127.0.0.1"},
	} {
		found, err := Find(c.toDatabase, c.interfaces)
		require.NoError(t, err, name)
		require.Equal(t, c.want, found.String(), name)
	}

	_, err := Find(from("127.0.0.1"), several)
	require.ErrorContains(t, err, "10.0.0.1 (eth0), 172.17.0.1 (eth1); name the one")
	_, err = Find(nil, func() ([]Interface, error) { return nil, errors.ErrUnsupported })
	require.ErrorIs(t, err, errors.ErrUnsupported)
}
