package remote

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// RotateConnections implements [Remote.RotateConnections].
func (r *endpoint) RotateConnections(over time.Duration) {
	type stream struct {
		p    *peer
		kind proto.LaneID
	}
	var all []stream
	for _, p := range r.sortedPeers() {
		for k, l := range p.lanes {
			if l != nil {
				all = append(all, stream{p, proto.LaneID(k)})
			}
		}
	}
	for n, s := range all {
		r.after(over*time.Duration(n)/time.Duration(len(all)), func() {
			s.p.post(func(*assoc.Association, time.Time) { s.p.drain(s.kind) })
		})
	}
	if len(r.lifelines.connections()) > 0 {
		r.after(over, r.lifelines.renew)
	}
}

// rotateShare determines how long a periodic rotation of all connections takes: it is spread over
// Config.RotateEvery / rotateShare.
const rotateShare = 24

// rotateEvery revalidates certificates and rotates connections at least once per interval d, until
// remoting closes. The times are randomised, so that the nodes of a cluster don't all rotate at
// once.
func (r *endpoint) rotateEvery(d time.Duration, chance *rand.Rand) {
	rest := d - d/rotateShare
	r.after(rest-time.Duration(chance.Int64N(int64(rest/2)+1)), func() {
		r.sys.Executor().Go(func() { // revalidating may wait for unfinished handshakes
			r.RevalidateCertificates()
			r.RotateConnections(d / rotateShare)
			r.rotateEvery(d, chance)
		})
	})
}
