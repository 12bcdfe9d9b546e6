package main

import (
	"bytes"
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// tap records the bytes that nodes send to each other.
type tap struct {
	mu         sync.Mutex
	recordings []*recording
}

// recording holds what the dialer of one connection has written. Messages travel only in that
// direction.
type recording struct {
	tap   *tap
	bytes []byte // guarded by tap.mu
}

func (r *recording) Write(b []byte) (int, error) {
	r.tap.mu.Lock()
	defer r.tap.mu.Unlock()
	r.bytes = append(r.bytes, b...)
	return len(b), nil
}

func (p *tap) hasSeen(text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.recordings, func(r *recording) bool { return bytes.Contains(r.bytes, []byte(text)) })
}

// before starts a relay in front of the node that listens at target, and returns its address. Call
// it before any node starts, so that the nodes have ended when the test waits for the relay.
func (p *tap) before(t *testing.T, target string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			dialer, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.relay(dialer, target) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	return listener.Addr().String()
}

func (p *tap) relay(dialer net.Conn, target string) {
	defer dialer.Close()
	acceptor, err := net.Dial("tcp", target)
	if err != nil {
		return // the node is being replaced
	}
	defer acceptor.Close()
	r := &recording{tap: p}
	p.mu.Lock()
	p.recordings = append(p.recordings, r)
	p.mu.Unlock()

	forward := func(to net.Conn, from io.Reader) {
		_, _ = io.Copy(to, from)
		_ = to.(*net.TCPConn).CloseWrite()
	}
	var back sync.WaitGroup
	back.Go(func() { forward(dialer, acceptor) })
	forward(acceptor, io.TeeReader(dialer, r))
	back.Wait()
}
