package saga

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Query selects sagas for [Type.List].
type Query struct {
	// Status selects the sagas with one status. Default "": all.
	Status Status
	// After is the [Page].Next of the previous page, for the same Status. Default "": the first page.
	After string
	// Limit is the greatest number of sagas on the page, up to 1000. Default 100.
	Limit int
}

// Page is one part of a list of sagas.
type Page struct {
	// Sagas holds the sagas on this page. Even a page that isn't the last may have fewer sagas than
	// the limit, or none.
	Sagas []Info
	// Next is the value to pass as [Query].After to fetch the next page. It is empty on the last
	// page.
	Next string
}

const maxPage = 1000

// List returns one page of the sagas in the whole cluster, whether or not they are in memory. Each
// saga appears at most once across the pages, and a saga whose status changes during paging may be
// missed. For a saga whose events can't be read, only ID and Error are set.
//
// A query for an unfinished status uses an index, and costs about one read for each returned saga.
// The order is stable but arbitrary, and the query fails while any node with the sagas' role
// doesn't answer. All other queries read up to 1000 sagas for each page, in the order of their ids,
// and require a journal that is a persistence.IDReader. Deleted sagas don't count towards the 1000
// in memory, SQLite and PostgreSQL. Cassandra skips up to 10,000 of them for each page, and other
// journals may skip none.
func (t *Type) List(ctx context.Context, q Query) (page Page, err error) {
	q.Limit, q.Status = min(cmp.Or(q.Limit, 100), maxPage), Status(strings.ToLower(strings.TrimSpace(string(q.Status))))
	switch {
	case q.Limit < 0:
		err = fmt.Errorf("%w: the Limit is %d; want 1 to %d, or 0 for the default", persistence.ErrInvalid, q.Limit, maxPage)
	case q.After != "" && checkID(q.After) != nil:
		err = fmt.Errorf("%w: After isn't the Next of a page", persistence.ErrInvalid)
	case q.Status == "" || q.Status.finished():
		page, err = t.scan(ctx, q)
	case slices.Contains([]Status{Running, Waiting, Compensating, Parked}, q.Status):
		page, err = t.listUnfinished(ctx, q)
	default:
		err = fmt.Errorf("%w: the Status is %.40q; want running, waiting, compensating, parked, completed, compensated or none", persistence.ErrInvalid, q.Status)
	}
	if err != nil {
		return Page{}, fmt.Errorf("list the sagas %s: %w", t.name, err)
	}
	return page, nil
}

// scan answers q by listing the persistence ids in the journal and reading each saga.
func (t *Type) scan(ctx context.Context, q Query) (page Page, err error) {
	reader, ok := journals.UnwrapBreakers(t.journal).(persistence.IDReader)
	if !ok {
		return page, fmt.Errorf("%w: a %T can't list its ids, so only unfinished sagas can be listed; ask for one of their statuses", persistence.ErrInvalid, t.journal)
	}
	limited, end := t.limited(ctx, storeTimeout)
	ids, err := reader.IDs(sagalist.SkipDeleted(limited), t.persistenceID(""), t.persistenceID(q.After), maxPage+1)
	end()
	if err != nil {
		return page, err
	}
	for i := range ids {
		ids[i] = strings.TrimPrefix(ids[i], t.persistenceID(""))
	}
	return t.fill(ctx, q, ids, maxPage, nil)
}

// listUnfinished answers q from the sagas that are in memory on any node, and from the index of
// passivated sagas. It asks the nodes first: a saga is added to the index before it leaves memory,
// so this order can't miss a saga that passivates meanwhile.
func (t *Type) listUnfinished(ctx context.Context, q Query) (page Page, err error) {
	ids, err := t.inMemory(ctx, findLocal{Status: q.Status, After: q.After, Most: q.Limit + 1})
	if err != nil {
		return page, err
	}
	limited, end := t.limited(ctx, storeTimeout)
	entries, err := t.index.after(limited, q.Status, q.After, q.Limit+1)
	end()
	if err != nil {
		return page, err
	}
	for _, e := range entries {
		ids = append(ids, e.id)
	}
	slices.SortFunc(ids, compareIDs)
	ids = slices.Compact(ids)
	unread := "" // the index may have more after this id
	if len(entries) > q.Limit {
		unread = entries[q.Limit].id
		ids = ids[:slices.Index(ids, unread)+1]
	}
	page, err = t.fill(ctx, q, ids, q.Limit, entries)
	page.Next = cmp.Or(page.Next, unread)
	return page, err
}

// fill reads the sagas in ids, and returns a page of those that match q. It stops when the page is
// full; the parameter most also limits the number of sagas that it reads. Index entries in entries
// that turn out to be outdated are removed from the index.
func (t *Type) fill(ctx context.Context, q Query, ids []string, most int, entries []entry) (page Page, err error) {
	for i, id := range ids {
		if i == most || len(page.Sagas) == q.Limit {
			page.Next = ids[i-1]
			break
		}
		p, err := t.read(ctx, id, nil)
		if errors.Is(err, persistence.ErrCorrupt) {
			page.Sagas = append(page.Sagas, Info{ID: id, Error: err.Error()})
			continue
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			return page, err
		}
		if p.exists() && (q.Status == "" || p.status() == q.Status) {
			page.Sagas = append(page.Sagas, p.info(id))
		}
		for _, e := range entries {
			if e.id == id {
				limited, end := t.limited(ctx, storeTimeout)
				t.removeOutdated(limited, e, p)
				end()
			}
		}
	}
	return page, nil
}
