package sockowner

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// stateListen is the kernel's number for the TCP state LISTEN.
const stateListen = 10

// find implements lookup. Netlink answers in constant time, however many sockets there are. But a
// sandbox may forbid it, and a kernel without the module tcp_diag answers as if the socket didn't
// exist, so the tables in /proc have the last word.
func find(local, remote netip.AddrPort) (socket, error) {
	s, err := askNetlink(local, remote)
	if err == nil {
		return s, nil
	}
	s, tableErr := searchTables(local, remote)
	if errors.Is(tableErr, errors.ErrUnsupported) && err == syscall.ENOENT {
		return socket{}, nil
	}
	return s, tableErr
}

// askNetlink implements lookup, except that it returns ENOENT if there is no socket. The layouts are
// those of inet_diag_req_v2 and inet_diag_msg in sock_diag(7).
func askNetlink(local, remote netip.AddrPort) (socket, error) {
	const (
		byFamily                = 20 // SOCK_DIAG_BY_FAMILY
		header                  = syscall.NLMSG_HDRLEN
		requestSize, answerSize = 56, 72
	)
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return socket{}, err
	}
	defer syscall.Close(fd)

	native, request := binary.NativeEndian, make([]byte, header+requestSize)
	native.PutUint32(request, uint32(len(request)))
	native.PutUint16(request[4:], byFamily)
	native.PutUint16(request[6:], syscall.NLM_F_REQUEST)
	body := request[header:]
	body[0], body[1] = syscall.AF_INET6, syscall.IPPROTO_TCP
	if local.Addr().Is4() {
		body[0] = syscall.AF_INET // also finds an IPv6 socket with a mapped address
	}
	binary.BigEndian.PutUint16(body[8:], local.Port())
	binary.BigEndian.PutUint16(body[10:], remote.Port())
	copy(body[12:], local.Addr().AsSlice())
	copy(body[28:], remote.Addr().AsSlice())
	native.PutUint64(body[48:], ^uint64(0)) // INET_DIAG_NOCOOKIE
	if err := syscall.Sendto(fd, request, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}); err != nil {
		return socket{}, err
	}

	// The kernel has queued its answer before Sendto returns.
	answer := make([]byte, 1024)
	n, _, err := syscall.Recvfrom(fd, answer, syscall.MSG_DONTWAIT)
	body = answer[header:]
	switch kind := native.Uint16(answer[4:]); {
	case err != nil:
		return socket{}, err
	case kind == syscall.NLMSG_ERROR:
		return socket{}, syscall.Errno(-int32(native.Uint32(body)))
	case kind != byFamily || n < header+answerSize:
		return socket{}, syscall.EBADMSG
	}
	return socket{uid: native.Uint32(body[64:]), listening: body[1] == stateListen, held: native.Uint32(body[68:]) != 0}, nil
}

// searchTables implements lookup with the tables of /proc/net; see proc_net(5).
func searchTables(local, remote netip.AddrPort) (found socket, err error) {
	rows := 0
	for _, name := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} {
		table, err := os.Open(name)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			continue
		} else if err != nil {
			return socket{}, err
		}
		defer table.Close()
		lines := bufio.NewScanner(table)
		for lines.Scan() {
			from, to, s, ok := parseRow(lines.Text())
			if !ok {
				continue // the heading
			}
			rows++
			switch {
			case from == local && to == remote:
				return s, nil
			case s.listening && (from == local || !found.listening && from.Port() == local.Port() && from.Addr().IsUnspecified()):
				found = s
			}
		}
		if err := lines.Err(); err != nil {
			return socket{}, err
		}
	}
	if rows == 0 { // a real table lists at least the caller's listener
		return socket{}, fmt.Errorf("neither netlink nor /proc/net/tcp reports the owners of sockets: %w", errors.ErrUnsupported)
	}
	return found, nil
}

func parseRow(line string) (local, remote netip.AddrPort, s socket, ok bool) {
	const localColumn, remoteColumn, stateColumn, uidColumn, inodeColumn = 1, 2, 3, 7, 9
	columns := strings.Fields(line)
	if len(columns) <= inodeColumn {
		return local, remote, s, false
	}
	local, remote = parseAddr(columns[localColumn]), parseAddr(columns[remoteColumn])
	state, errState := strconv.ParseUint(columns[stateColumn], 16, 8)
	uid, errUID := strconv.ParseUint(columns[uidColumn], 10, 32)
	s = socket{uid: uint32(uid), listening: state == stateListen, held: columns[inodeColumn] != "0"}
	return local, remote, s, local.IsValid() && errState == nil && errUID == nil
}

// parseAddr parses an address such as "0100007F:09F7", whose host consists of 32-bit words in the
// machine's byte order. It returns the zero value for other text.
func parseAddr(text string) netip.AddrPort {
	host, portText, _ := strings.Cut(text, ":")
	b, errHost := hex.DecodeString(host)
	port, errPort := strconv.ParseUint(portText, 16, 16)
	if errHost != nil || errPort != nil || len(b) != 4 && len(b) != 16 {
		return netip.AddrPort{}
	}
	for i := 0; i < len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	ip, _ := netip.AddrFromSlice(b)
	return netip.AddrPortFrom(ip.Unmap(), uint16(port))
}
