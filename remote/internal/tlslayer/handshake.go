package tlslayer

import "crypto/tls"

// handshake runs a TLS handshake in steps. Package tls can't interrupt a handshake, so that runs on
// a goroutine, but only while the caller of step waits for it. The two never run at the same time.
//
// iter.Pull would do the same, but it ends the process if a transport calls from a goroutine that is
// locked to its thread.
type handshake struct {
	resume chan struct{} // lets the goroutine continue; closing it aborts the handshake
	paused chan progress
}

// progress is the state of a handshake that has processed all of its input.
type progress struct {
	done bool
	err  error
}

// newHandshake prepares the handshake of conn, which reads from and writes to p.
func newHandshake(conn *tls.Conn, p *pipe) *handshake {
	resume, paused := make(chan struct{}), make(chan progress, 1)
	aborted := false
	p.await = func() bool {
		if !aborted {
			paused <- progress{}
			_, more := <-resume
			aborted = !more
		}
		return !aborted
	}
	go func() {
		if _, more := <-resume; more {
			paused <- progress{done: true, err: conn.Handshake()}
		}
	}()
	return &handshake{resume: resume, paused: paused}
}

// step runs the handshake until it is done, or needs more input.
func (h *handshake) step() progress {
	h.resume <- struct{}{}
	return <-h.paused
}

// end releases the goroutine. It is called once, instead of a further step.
func (h *handshake) end() { close(h.resume) }
