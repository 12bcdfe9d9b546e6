package etcd

import "net/http"

// Over returns the configuration with another transport.
func (c Config) Over(transport http.RoundTripper) Config {
	c.transport = transport
	return c
}

// WarnAbove sets how many revisions etcd may retain without a warning.
func (s *Store) WarnAbove(revisions int64) { s.maxRevisions = revisions }
