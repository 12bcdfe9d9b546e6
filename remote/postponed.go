package remote

// maxPostponed is how many notices wait for the handshake with one peer. Further notices are lost.
const maxPostponed = 1024

// postponed has the functions that send notices once the features of a peer are known. Only the peer's runner uses it.
type postponed []func()

func (p *postponed) add(send func()) {
	if len(*p) < maxPostponed {
		*p = append(*p, send)
	}
}

// run calls the functions, and forgets them.
func (p *postponed) run() {
	all := *p
	*p = nil
	for _, send := range all {
		send()
	}
}
