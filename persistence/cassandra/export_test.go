package cassandra

// SetNodeCapacity sets how many ids make a node of the index full. Call it before the first append.
func (s *Store) SetNodeCapacity(ids int) { s.ids.capacity = ids }
