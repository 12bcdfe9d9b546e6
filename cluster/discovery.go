package cluster

// Discovery selects a way to find the cluster that needs neither seeds nor a discovery service; see
// [Config].Discovery.
type Discovery uint8

const (
	// DiscoveryNone leaves finding the cluster to Seeds or Bootstrap.
	DiscoveryNone Discovery = iota
	// DiscoveryDatabase makes a new node leave its address in the journal's database, where a member
	// finds it and invites the node. If no member is running, exactly one of the new nodes forms the
	// cluster.
	DiscoveryDatabase
)
