package actor

import "slices"

// watchersIndexed is the size at which a watcherSet builds an index, instead of searching linearly.
const watchersIndexed = 32

// watcherSet holds watchers in the order in which they were added. Adding and removing take
// amortised constant time. The zero value is empty.
type watcherSet struct {
	all   []watcher       // watchers, oldest first; if indexed, removed ones leave zero values
	index map[watcher]int // position of each watcher in the slice all; nil for small sets
}

func (s *watcherSet) len() int {
	if s.index != nil {
		return len(s.index)
	}
	return len(s.all)
}

// find returns the position of w, or -1.
func (s *watcherSet) find(w watcher) int {
	if s.index == nil {
		return slices.Index(s.all, w)
	}
	if at, ok := s.index[w]; ok {
		return at
	}
	return -1
}

func (s *watcherSet) add(w watcher) {
	if s.find(w) >= 0 {
		return
	}
	s.all = append(s.all, w)
	if s.index != nil {
		s.index[w] = len(s.all) - 1
	} else if len(s.all) >= watchersIndexed {
		s.rebuild()
	}
}

func (s *watcherSet) remove(w watcher) {
	switch at := s.find(w); {
	case at < 0:
	case s.index == nil:
		s.all = slices.Delete(s.all, at, at+1)
	default:
		s.all[at] = watcher{}
		delete(s.index, w)
		if 2*len(s.index) < len(s.all) {
			s.rebuild()
		}
	}
}

// rebuild compacts s.all by dropping the entries of removed watchers, and rebuilds the index if the
// set is large enough.
func (s *watcherSet) rebuild() {
	s.all = slices.Clone(s.take())
	if len(s.all) >= watchersIndexed {
		s.index = make(map[watcher]int, len(s.all))
		for at, w := range s.all {
			s.index[w] = at
		}
	}
}

// take empties the set and returns the watchers, oldest first.
func (s *watcherSet) take() []watcher {
	all := slices.DeleteFunc(s.all, func(w watcher) bool { return w == watcher{} })
	*s = watcherSet{}
	return all
}
