package etcdv3

// WarnAbove sets how many revisions etcd may retain without a warning.
func (s *Store) WarnAbove(revisions int64) { s.maxRevisions = revisions }
