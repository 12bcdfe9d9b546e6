package doctor

import (
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// certificateMargin is how long before a certificate expires the doctor starts to report it.
const certificateMargin = 14 * 24 * time.Hour

// certificatesOf returns the expiry times of the certificates that the node's components use. It
// omits remote.Config.Keys, whose expiry is reported in remote.Stats. Servers register their own
// certificates for monitoring; certificatesOf registers those of the transport and the lease
// stores.
func certificatesOf(cl *cluster.Cluster) []certificate.Expiry {
	sys := cl.System()
	if cfg := cl.Remote().Config(); cfg.Keys == nil {
		certificate.WatchTransport(sys, remoting, cfg.Transport)
	}
	certificate.WatchStore(sys, "the cluster's lease store", cl.Config().Lease.Store)
	for _, c := range component.All[singleton.Config[any]](sys) {
		certificate.WatchStore(sys, "the lease store of "+c.Name, c.Lease)
	}
	for _, region := range component.All[sharding.Region](sys) {
		certificate.WatchStore(sys, "the lease store of "+region.Name(), region.Config().Leases)
	}
	return certificate.Expiries(sys)
}

const remoting = "remoting"

func expiringCertificates(f *facts) string {
	var all []string
	for _, c := range append([]certificate.Expiry{{Component: remoting, At: f.remote.CertificateExpires}}, f.certificates...) {
		if !c.At.IsZero() && c.At.Sub(f.now) < certificateMargin {
			all = append(all, "the certificate of "+c.Component+" ends on "+c.At.UTC().Format(time.DateOnly))
		}
	}
	return strings.Join(all, "; ")
}
