//go:build !linux

package sockowner

import (
	"errors"
	"net/netip"
)

func find(_, _ netip.AddrPort) (socket, error) { return socket{}, errors.ErrUnsupported }
