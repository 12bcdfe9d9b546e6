package management

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
)

// socket is a Unix socket that only the user of this process, and root, can connect to.
type socket struct {
	net.Listener
	path string
	file fs.FileInfo // of the socket, to recognize it
}

// listenAt opens a socket. It replaces one that a dead process has left behind.
func listenAt(path string) (*socket, error) {
	if runtime.GOOS == "windows" {
		return nil, errors.New("Socket needs permissions of files that Windows doesn't have")
	}
	switch info, err := os.Lstat(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case info.Mode().Type() != fs.ModeSocket:
		return nil, fmt.Errorf("%s is no socket; choose another path with Socket", path)
	default:
		if c, err := net.Dial("unix", path); err == nil {
			return nil, errors.Join(fmt.Errorf("another process serves %s; choose another path with Socket", path), c.Close())
		}
	}
	// Nobody else can enter the folder, so nobody connects before the permissions are set.
	folder, err := os.MkdirTemp(filepath.Dir(path), ".")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	return openSocket(filepath.Join(folder, "s"), path)
}

// openSocket opens a socket at a path, and moves it to its final one.
func openSocket(first, path string) (s *socket, err error) {
	l, err := net.Listen("unix", first)
	if err != nil {
		return nil, fmt.Errorf("%w; if the path is longer than 80 bytes, choose a shorter one with Socket", err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	if err = os.Chmod(first, 0o600); err == nil {
		err = os.Rename(first, path)
	}
	var file fs.FileInfo
	if err == nil {
		file, err = os.Lstat(path)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &socket{l, path, file}, nil
}

// remove removes the file, unless another process has replaced it.
func (s *socket) remove() error {
	if now, err := os.Lstat(s.path); err != nil || !os.SameFile(now, s.file) {
		return nil
	}
	return os.Remove(s.path)
}

// bySocket marks requests that came through the socket.
type bySocket struct{}

// markSocket is the ConnContext of the server.
func markSocket(ctx context.Context, c net.Conn) context.Context {
	if _, ok := c.(*net.UnixConn); ok {
		return context.WithValue(ctx, bySocket{}, true)
	}
	return ctx
}

func clientOf(r *http.Request) string {
	if cameBySocket(r) {
		return "the socket"
	}
	return r.RemoteAddr
}

func cameBySocket(r *http.Request) bool { return r.Context().Value(bySocket{}) != nil }
