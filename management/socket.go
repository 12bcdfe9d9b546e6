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
	file fs.FileInfo // identity of the socket file, to detect its replacement
}

// listenAt listens on a Unix socket at path. It replaces a stale socket file left by a dead
// process, but fails if another process is still listening there.
func listenAt(path string) (*socket, error) {
	if runtime.GOOS == "windows" {
		return nil, errors.New("management.socket needs permissions of files that Windows doesn't have")
	}
	switch info, err := os.Lstat(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case info.Mode().Type() != fs.ModeSocket:
		return nil, fmt.Errorf("%s is no socket; choose another path with management.socket", path)
	default:
		if c, err := net.Dial("unix", path); err == nil {
			return nil, errors.Join(fmt.Errorf("another process serves %s; choose another path with management.socket", path), c.Close())
		}
	}
	// Create the socket in a private folder, so that no other user can connect before its
	// permissions are set.
	folder, err := os.MkdirTemp(filepath.Dir(path), ".")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	return openSocket(filepath.Join(folder, "s"), path)
}

// openSocket listens on a Unix socket at the temporary path first, restricts its permissions to the
// owner, and then renames it to path.
func openSocket(first, path string) (s *socket, err error) {
	l, err := net.Listen("unix", first)
	if err != nil {
		return nil, fmt.Errorf("%w; if the path is longer than 80 bytes, choose a shorter one with management.socket", err)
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

// remove deletes the socket file, unless another process has replaced it.
func (s *socket) remove() error {
	if now, err := os.Lstat(s.path); err != nil || !os.SameFile(now, s.file) {
		return nil
	}
	return os.Remove(s.path)
}

// bySocket is the context key that marks requests received through the Unix socket.
type bySocket struct{}

// markSocket adds the bySocket key to ctx if c is a Unix socket connection. It is used as
// http.Server.ConnContext.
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
