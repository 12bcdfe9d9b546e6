package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// CheckListen binds addr (host:port) briefly, and returns an error if that fails. The error advises
// the user to change the command-line flag named by flag.
func CheckListen(addr, flag string) error {
	const inUseOnWindows = syscall.Errno(10048) // WSAEADDRINUSE
	err := tryBind(addr)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EADDRINUSE), errors.Is(err, inUseOnWindows):
		return fmt.Errorf("port taken: another process listens on %s already; end it or choose another port with %s", addr, flag)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("not allowed to listen on %s; choose a port above 1023 with %s", addr, flag)
	}
	return fmt.Errorf("can't listen on %s: %w; choose another address with %s", addr, err, flag)
}

// CheckFile returns an error if the data file at path can't be read and written. The error advises
// the user to change the command-line flag named by flag. CheckFile creates the directory, but not
// the file. Call it before this process opens the file.
func CheckFile(path, flag string) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("data file not writable: the directory %s can't be made: %w; choose another file with %s", dir, err, flag)
	}
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return fmt.Errorf("data file not usable: %w; choose another file with %s", err, flag)
	case !info.Mode().IsRegular():
		return fmt.Errorf("data file not usable: %s is not a regular file; choose another with %s", path, flag)
	default:
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return fmt.Errorf("data file not writable: %w; make it writable or choose another file with %s", err, flag)
		}
		if err := f.Close(); err != nil {
			return fmt.Errorf("data file not usable: %w; choose another file with %s", err, flag)
		}
	}
	// SQLite creates further files in the same directory.
	probe, err := os.CreateTemp(dir, ".writable-*")
	if err != nil {
		return fmt.Errorf("data file not writable: no file can be made beside it: %w; choose another file with %s", err, flag)
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}
