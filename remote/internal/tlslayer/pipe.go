package tlslayer

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

var errUnexpectedWrite = errors.New("the other end has requested a reply from TLS after the handshake")

// pipe is the net.Conn below a tls.Conn. It holds the records that have arrived, and collects those
// that are to be written.
type pipe struct {
	// input is the unread part of the bytes that the transport is delivering. This field, await and
	// dry are only used by the reading side.
	input []byte
	// await blocks until there may be more input, and returns false if there will be none. It is nil
	// after the handshake.
	await func() bool
	// dry is the error of Read if there is no input. Package tls treats a timeout as temporary, and
	// keeps an incomplete record for the next call.
	dry error

	mu     sync.Mutex
	output []byte // records that haven't been passed to the transport
	spare  []byte // previous result of take, which the transport may still be writing
	// closed makes Write fail. It is set whenever nobody is going to call take. Otherwise the other
	// end could fill output without a limit, by requesting key updates.
	closed bool
}

func newPipe() *pipe { return &pipe{dry: os.ErrDeadlineExceeded} }

func (p *pipe) Read(b []byte) (int, error) {
	for len(p.input) == 0 {
		if p.await == nil || !p.await() {
			return 0, p.dry
		}
	}
	n := copy(b, p.input)
	p.input = p.input[n:]
	return n, nil
}

func (p *pipe) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return 0, errUnexpectedWrite
	}
	p.output = append(p.output, b...)
	return len(b), nil
}

// allowWrites sets whether Write accepts bytes.
func (p *pipe) allowWrites(allow bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = !allow
}

// take removes and returns the collected records. They stay valid until the next call.
func (p *pipe) take() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.output, p.spare = p.spare[:0], p.output
	return p.spare
}

// The transport owns the connection, so the other methods of net.Conn do nothing.

func (*pipe) Close() error                     { return nil }
func (*pipe) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*pipe) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (*pipe) SetDeadline(time.Time) error      { return nil }
func (*pipe) SetReadDeadline(time.Time) error  { return nil }
func (*pipe) SetWriteDeadline(time.Time) error { return nil }
