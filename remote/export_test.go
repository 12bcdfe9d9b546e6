package remote

// Probe lets tests call the method of remoteaccess.Handle without the node's actor system.
func (r *Remote) Probe(addr string) { r.endpoint.(*endpoint).Probe(addr) }

// PeerUID is the same for that method.
func (r *Remote) PeerUID(addr string) uint64 { return r.endpoint.(*endpoint).PeerUID(addr) }
