package saga

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// index lists the unfinished sagas that aren't in memory, by status. Its entries are kept in the
// reminder store, under kinds that are never delivered. An entry's due time isn't a real time, but
// a sort key for paging; see position.
type index struct {
	kind  string
	store reminder.Store
}

// entry is an index record which states that a saga had a certain status after a certain number of
// events, its version. It is outdated as soon as the saga stores another event.
type entry struct {
	id      string
	status  Status
	version string
}

// entry returns the index entry for the saga id with the progress p. It is zero if the saga is
// finished or hasn't begun.
func (p progress) entry(id string) entry {
	if !p.exists() || p.status().finished() {
		return entry{}
	}
	return entry{id, p.status(), strconv.Itoa(p.version)}
}

// position returns the artificial due time by which the index entries of the saga id are sorted. It
// increases with the saga's slice, because a query of the reminder store can start at a given
// slice, but not at a given time.
func position(id string) time.Time {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(id)) // never fails
	return time.Unix(int64(persistence.SliceOf(id)+1), int64(hash.Sum32()%1e9)).UTC()
}

// compareIDs compares two saga ids in the order in which the index lists them. The empty id sorts
// first.
func compareIDs(a, b string) int {
	if a == "" || b == "" {
		return strings.Compare(a, b)
	}
	return cmp.Or(position(a).Compare(position(b)), strings.Compare(a, b))
}

func (x index) kindOf(s Status) string { return x.kind + "." + string(s) }

func (x index) add(ctx context.Context, e entry) error {
	if e == (entry{}) {
		return nil
	}
	at := position(e.id)
	return x.store.Set(ctx, x.kindOf(e.status), reminder.Record{
		Key: reminder.Key{Entity: e.id, Name: e.version}, Revision: e.version, Occurrence: reminder.Occurrence{Due: at, At: at},
	})
}

func (x index) remove(ctx context.Context, e entry) error {
	if e == (entry{}) {
		return nil
	}
	_, err := x.store.Cancel(ctx, x.kindOf(e.status), reminder.Key{Entity: e.id, Name: e.version})
	return err
}

// readMax limits the records that one read of the saga index fetches. With 1024 slices, that is
// enough to page through more than 50 million entries.
const readMax = 1 << 16

// after returns the index entries with the status s that sort after the saga id, in order. The
// parameter most limits their number; a shorter result means that there are no more.
func (x index) after(ctx context.Context, s Status, id string, most int) ([]entry, error) {
	in := reminder.Slices{To: persistence.SliceCount - 1}
	if id != "" {
		in.From = persistence.SliceOf(id)
	}
	for read := most + 64; ; read *= 2 { // the first slice has records before the id, too
		records, err := x.store.Next(ctx, x.kindOf(s), in, read)
		if err != nil {
			return nil, err
		}
		var found []entry
		for _, r := range records {
			if compareIDs(r.Entity, id) > 0 {
				found = append(found, entry{r.Entity, s, r.Name})
			}
		}
		if len(found) > most || len(records) < read {
			slices.SortStableFunc(found, func(a, b entry) int { return compareIDs(a.id, b.id) })
			return found[:min(len(found), most)], nil
		}
		if read >= readMax {
			return nil, fmt.Errorf("the index has more than %d %s sagas in one slice, which are too many to list", readMax, s)
		}
	}
}
