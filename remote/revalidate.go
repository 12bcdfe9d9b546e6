package remote

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/transport"
)

var errCertificate = errors.New("the certificate of the other end is no longer valid")

// RevalidateCertificates implements [Remote.RevalidateCertificates].
func (r *endpoint) RevalidateCertificates() int {
	ended := 0
	for _, i := range r.sortedConns() {
		if !i.open.Load() {
			continue // reading the certificate would block on the TLS handshake
		}
		if err := revalidate(i.conn); err != nil {
			ended++
			r.log().Warn().Str("from", i.conn.Peer()).Str("peer", wire.Printable(i.who.Addr)).Str("error", wire.Printable(err.Error())).Msg("connection closed: " + errCertificate.Error())
			i.kill()
		}
	}
	for _, p := range r.sortedPeers() {
		for _, o := range p.open.list() {
			if p.revalidate(o) {
				ended++
			}
		}
	}
	r.lifelines.revalidate()
	return ended
}

// revalidate checks the peer's certificate on the connection o again. If the certificate is no
// longer valid, it closes o at once and returns true.
//
// There is one exception: if o has a send queue and the certificate hasn't been revoked (it may
// have expired, for example), o is drained and then replaced by a new connection. The result is
// false in that case.
func (p *peer) revalidate(o *outbound) bool {
	err := revalidate(o.conn)
	if err == nil {
		return false
	}
	if p.lanes[o.kind] != nil && !errors.Is(err, transport.ErrRevoked) {
		p.post(func(*assoc.Association, time.Time) {
			if p.streams[o.kind] == o {
				p.drain(o.kind)
			}
		})
		return false
	}
	p.node.log().Warn().Str("peer", p.addr).Str("error", wire.Printable(err.Error())).Msg("connection closed: " + errCertificate.Error())
	p.laneDown(o, errCertificate)
	o.close()
	return true
}
