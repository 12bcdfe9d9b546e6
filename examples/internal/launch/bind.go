package launch

import (
	"context"
	"errors"
	"net"
	"strconv"
	"syscall"
)

// tryBind binds a socket to addr and closes it again, without listening. Even a brief listener
// could accept a client that is waiting for a restarted node, and would then drop its request.
func tryBind(addr string) error {
	done := errors.New("the address is usable")
	config := net.ListenConfig{Control: func(network, address string, socket syscall.RawConn) error {
		local, err := socketAddress(network, address)
		if err != nil {
			return err
		}
		if failed := socket.Control(func(fd uintptr) { err = bindWith(syscall.Bind, fd, local) }); failed != nil {
			return failed
		}
		if err != nil {
			return err
		}
		return done // any error makes Listen close the socket
	}}
	if _, err := config.Listen(context.Background(), "tcp", addr); !errors.Is(err, done) {
		return err
	}
	return nil
}

// bindWith converts fd to the type that bind takes, which is different on Windows.
func bindWith[Socket ~int | ~uintptr](bind func(Socket, syscall.Sockaddr) error, fd uintptr, addr syscall.Sockaddr) error {
	return bind(Socket(fd), addr)
}

func socketAddress(network, address string) (syscall.Sockaddr, error) {
	addr, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, err
	}
	if network == "tcp4" {
		v4 := &syscall.SockaddrInet4{Port: addr.Port}
		copy(v4.Addr[:], addr.IP.To4())
		return v4, nil
	}
	v6 := &syscall.SockaddrInet6{Port: addr.Port}
	if !addr.IP.IsUnspecified() {
		copy(v6.Addr[:], addr.IP)
	}
	if zone, err := net.InterfaceByName(addr.Zone); err == nil {
		v6.ZoneId = uint32(zone.Index)
	} else if index, err := strconv.Atoi(addr.Zone); err == nil {
		v6.ZoneId = uint32(index)
	}
	return v6, nil
}
