package crashloop

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/failure/errclass"
)

// Position locates a piece of work within its source, such as a projection or a feed, as an offset
// does. It is the same on every node.
type Position struct{ Major, Minor uint64 }

func (p Position) before(q Position) bool {
	return cmp.Or(cmp.Compare(p.Major, q.Major), cmp.Compare(p.Minor, q.Minor)) < 0
}

// Item identifies a piece of work, or several pieces that are attempted together.
type Item struct {
	// Source identifies a sequence of items, such as the events of one projection, on all nodes.
	// A node has at most one attempt in progress for each source.
	Source string
	// First and Last are the lowest and highest position that the item covers in its source. They
	// are zero if the source has only one item.
	First, Last Position
	// Count is the number of pieces of work if the item is a batch, and otherwise 0.
	Count int
	// Name describes the item to an operator.
	Name string
}

// overlaps reports whether two items of the same source have a position in common.
func (i Item) overlaps(other Item) bool {
	return !i.Last.before(other.First) && !other.Last.before(i.First)
}

// Batch describes the pieces of work, such as events or records, that a projection, feed or other
// source is about to process.
type Batch struct {
	// Source is the [Item.Source] of all items, and Title is its name for an operator.
	Source, Title string
	// Len is the number of items, at least 1.
	Len int
	// Position and Name return the position and the display name of the batch's item at index.
	Position func(index int) Position
	Name     func(index int) string
}

// namesMax is how many items of a batch the log names one by one.
const namesMax = 5

// prefix returns a single [Item] that describes the first n pieces of work in b, with their names
// and their range of positions.
func (b Batch) prefix(n int) Item {
	item := Item{Source: b.Source, Count: n, First: b.Position(0), Last: b.Position(0)}
	var names []string
	for i := range n {
		if at := b.Position(i); at.before(item.First) {
			item.First = at
		} else if item.Last.before(at) {
			item.Last = at
		}
		if i < namesMax {
			names = append(names, b.Name(i))
		}
	}
	item.Name = b.Title + ": " + strings.Join(names, ", ")
	if n > namesMax {
		item.Name += fmt.Sprintf(" and %d more up to %s", n-namesMax, b.Name(n-1))
	}
	return item
}

// Delay is the temporary error for an item that must not be attempted yet, because it was in
// progress when a host crashed.
type Delay struct {
	// Blamed is the work that was in progress at the latest crash. It includes the delayed item.
	Blamed Item
	// Until is when the next attempt may begin.
	Until time.Time
}

// Error names the work that is suspected of crashing a host, and the time of its next attempt.
func (d *Delay) Error() string {
	return fmt.Sprintf("%s was in progress when a host crashed, and may be the cause; the next attempt waits until %s",
		d.Blamed.Name, d.Until.UTC().Format(time.RFC3339))
}

// Unwrap marks the error as temporary, so that no component rejects or skips the item.
func (*Delay) Unwrap() error { return errclass.ErrTemporary }
