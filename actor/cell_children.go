package actor

import (
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/internal/wire"
)

// family holds the children of a cell, by name and in the order they were spawned. It has
// a lock because any goroutine may look up a path, or spawn an actor below /user or
// /system. A nil family has no children.
type family struct {
	mu          sync.Mutex
	named       map[string]*cell // named children by name; built on first use
	unnamed     map[uint64]*cell // unnamed children by id; built on first use
	size        int
	first, last *cell
	closed      bool
	awaited     bool // whether the parent is waiting for its last child to stop
}

// checkName returns an error if name isn't a valid name for a new actor.
func checkName(name string) error {
	if strings.HasPrefix(name, "$") {
		return fmt.Errorf("%w %s: a leading $ is reserved for generated names", ErrBadName, wire.Excerpt(name))
	}
	return checkElement(name)
}

// add calls make to create a child, and registers the child under name. An empty name is always
// allowed. If unique is true, add skips the check that no other child has the name. It returns
// [ErrStopped] if the parent is stopping.
func (f *family) add(name string, unique bool, make func() *cell) (*cell, error) {
	if name != "" {
		if err := checkName(name); err != nil {
			return nil, err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// Check under the lock. A stopping parent closes the family before it lists the children to
	// stop, so a child added afterwards would never be told to stop.
	if f.closed {
		return nil, ErrStopped
	}
	if name != "" && !unique && f.byName(name) != nil {
		return nil, fmt.Errorf("%w: %q", ErrNameTaken, name)
	}
	child := make()
	f.enter(child)
	child.prev = f.last
	if f.last != nil {
		f.last.next = child
	} else {
		f.first = child
	}
	f.last = child
	return child, nil
}

// enter counts a new child, and adds it to the index by name or by id if that index has been built.
// The caller must hold f.mu.
func (f *family) enter(child *cell) {
	f.size++
	switch {
	case child.name != "" && f.named != nil:
		f.named[child.name] = child
	case child.name == "" && f.unnamed != nil:
		f.unnamed[child.id] = child
	}
}

// byName returns the child with the name. The first call builds the index.
func (f *family) byName(name string) *cell {
	if f.named == nil {
		f.named = map[string]*cell{}
		for c := f.first; c != nil; c = c.next {
			if c.name != "" {
				f.named[c.name] = c
			}
		}
	}
	return f.named[name]
}

// byID returns the unnamed child with the id. Few families ever need this index, so the
// first call builds it.
func (f *family) byID(id uint64) *cell {
	if f.unnamed == nil {
		f.unnamed = map[uint64]*cell{}
		for c := f.first; c != nil; c = c.next {
			if c.name == "" {
				f.unnamed[c.id] = c
			}
		}
	}
	return f.unnamed[id]
}

// leave removes child from the family, on the child's last turn. It returns true if no children
// remain and the parent was waiting for all of them to stop.
func (f *family) leave(child *cell) (awaited bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.size--
	switch {
	case child.name == "":
		delete(f.unnamed, child.id)
	case f.named[child.name] == child: // with UniqueName, a successor may already have the name
		delete(f.named, child.name)
	}
	if child.prev != nil {
		child.prev.next = child.next
	} else {
		f.first = child.next
	}
	if child.next != nil {
		child.next.prev = child.prev
	} else {
		f.last = child.prev
	}
	child.prev, child.next = nil, nil
	awaited = f.awaited && f.size == 0
	f.awaited = f.awaited && !awaited
	return awaited
}

// await returns the children, oldest first, and records that the parent is waiting for all of them
// to stop. leave then returns true for the last child.
func (f *family) await() []*cell {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.awaited = f.size > 0
	return f.list()
}

func (f *family) empty() bool {
	if f == nil {
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.size == 0
}

func (f *family) close() {
	if f != nil {
		f.mu.Lock()
		f.closed = true
		f.mu.Unlock()
	}
}

func (f *family) get(label string) *cell {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if given, ok := strings.CutPrefix(label, "$"); ok {
		id, err := strconv.ParseUint(given, 36, 64)
		if err != nil {
			return nil
		}
		return f.byID(id)
	}
	return f.byName(label)
}

func (f *family) all() []*cell {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.list()
}

// list returns the children, oldest first. The caller must hold f.mu.
func (f *family) list() []*cell {
	if f.first == nil {
		return nil
	}
	all := make([]*cell, 0, f.size)
	for c := f.first; c != nil; c = c.next {
		all = append(all, c)
	}
	return all
}
