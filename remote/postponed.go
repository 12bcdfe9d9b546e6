package remote

// maxPostponed limits the notices about failed ask handlers that wait for the handshake with one
// peer. Further notices are discarded.
const maxPostponed = 1024

// postponed is a list of functions that send notices about failed ask handlers, once a handshake
// has shown whether the peer supports them. It is only used within peer.run.
type postponed []func()

func (p *postponed) add(send func()) {
	if len(*p) < maxPostponed {
		*p = append(*p, send)
	}
}

// run calls the postponed functions, and clears the list.
func (p *postponed) run() {
	all := *p
	*p = nil
	for _, send := range all {
		send()
	}
}
