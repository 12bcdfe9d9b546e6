package ownaddr

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Complete returns the addresses that a node binds and advertises, given the configured ones. A
// listen address without a host stands for all interfaces. Complete calls find only if neither
// address names a host. It returns a malformed address unchanged, so that package remote reports it.
func Complete(listen, advertise string, find func() (netip.Addr, error)) (bind, known string, err error) {
	host, port, err := net.SplitHostPort(listen)
	ip, _ := netip.ParseAddr(host)
	if err != nil || host != "" && !ip.Unmap().IsUnspecified() {
		return listen, advertise, nil
	}
	if host == "" {
		listen = net.JoinHostPort("0.0.0.0", port) // Go accepts IPv6 connections there too
	}
	if advertise != "" {
		return listen, advertise, nil
	}
	own, err := find()
	if err != nil {
		return "", "", err
	}
	if strings.TrimLeft(port, "0") == "" {
		// The port is known only after binding, and a listener reports it only with its own address.
		return net.JoinHostPort(own.String(), port), "", nil
	}
	return listen, net.JoinHostPort(own.String(), port), nil
}

// Interface is a network interface of this machine that is up.
type Interface struct {
	Name  string
	Addrs []netip.Addr
}

// Find returns this node's IP address. toDatabase is the local end of a connection to the database,
// or nil if there is none. If other machines can't dial that address, Find uses the only interface
// that they can dial, or the loopback address if there is no such interface.
func Find(toDatabase net.Addr, interfaces func() ([]Interface, error)) (netip.Addr, error) {
	if tcp, ok := toDatabase.(*net.TCPAddr); ok && tcp.AddrPort().Addr().Unmap().IsGlobalUnicast() {
		return tcp.AddrPort().Addr().Unmap(), nil
	}
	all, err := interfaces()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("list the network interfaces: %w; name this node's address with -advertise", err)
	}
	found, candidates := netip.AddrFrom4([4]byte{127, 0, 0, 1}), []string{}
	for _, i := range all {
		if addr, ok := i.preferred(); ok {
			found, candidates = addr, append(candidates, fmt.Sprintf("%v (%s)", addr, i.Name))
		}
	}
	if len(candidates) > 1 {
		return netip.Addr{}, fmt.Errorf("the connection to the database doesn't show this node's address, and the machine has several: %s; "+
			"name the one that the other nodes can reach, with -listen or -advertise", strings.Join(candidates, ", "))
	}
	return found, nil
}

// preferred returns the interface's first IPv4 address that other machines can dial, or else the
// first such IPv6 address. Private addresses count; loopback and link-local addresses don't.
func (i Interface) preferred() (netip.Addr, bool) {
	dialable := slices.DeleteFunc(slices.Clone(i.Addrs), func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
	if len(dialable) == 0 {
		return netip.Addr{}, false
	}
	return dialable[max(slices.IndexFunc(dialable, netip.Addr.Is4), 0)], true
}

// Interfaces returns the interfaces of this machine that are up and connected.
func Interfaces() ([]Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var running []Interface
	for _, i := range all {
		if i.Flags&net.FlagRunning == 0 || i.Flags&net.FlagLoopback != 0 {
			continue
		}
		addrs, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		found := Interface{Name: i.Name}
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				found.Addrs = append(found.Addrs, prefix.Addr())
			}
		}
		running = append(running, found)
	}
	return running, nil
}

// IsLoopback reports whether addr, which has the form host:port, leads to this machine's loopback
// interface. It resolves no names other than localhost.
func IsLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip, _ := netip.ParseAddr(host)
	return ip.IsLoopback() || host == "localhost"
}
