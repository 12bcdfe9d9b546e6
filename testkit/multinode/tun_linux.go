package multinode

import (
	"fmt"
	"os"
	"syscall"
	"unsafe"
)

// openTUN creates a TUN device in the namespace of the calling thread. It lasts until the file is
// closed.
func openTUN(name string) (*os.File, error) {
	const path = "/dev/net/tun"
	fd, err := syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	ifreq := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TUN | syscall.IFF_NO_PI}
	copy(ifreq.name[:], name)
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&ifreq))); errno != 0 {
		_ = syscall.Close(fd)
		return nil, fmt.Errorf("create a TUN device: %w", errno)
	}
	return os.NewFile(uintptr(fd), path), nil
}
