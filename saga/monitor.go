package saga

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// monitor is an actor that runs on each node for each saga type. It periodically counts the
// parked sagas in the index, and answers other nodes' queries for the sagas in this node's memory.
//
// It is unrelated to the monitors of failure detection. Metrics show the names of actor types, so
// the name must not change.
type monitor struct {
	*Type
	checked string // last saga id whose index entry was checked for staleness
}

// findLocal asks a node for the ids of the sagas in its memory that have a given status; see
// [local.find].
type findLocal struct {
	Status Status `msgpack:"status"`
	After  string `msgpack:"after"`
	Most   int    `msgpack:"most"`
}

type foundLocal struct {
	IDs []string `msgpack:"ids"`
}

const (
	countEvery = 10 * time.Second
	// maxCount is the maximum number of parked sagas that are counted.
	maxCount = 10_000
	// maxChecks is how many index entries are compared with the journal each time that the parked
	// sagas are counted, so that outdated entries are gradually removed.
	maxChecks = 10
)

// PreStart schedules the first count of the parked sagas to run immediately. If deleted sagas will
// accumulate, it also asks the journal for the index with which a list skips them.
func (m *monitor) PreStart(ctx *actor.Context) error {
	ctx.AfterKey(tick{}, 0, tick{})
	if indexer, ok := journals.UnwrapBreakers(m.journal).(sagalist.SagaIndexer); ok && m.keepFor > 0 {
		actor.Go(ctx, func(ctx context.Context) (any, error) {
			ctx, end := m.limited(ctx, storeTimeout)
			defer end()
			return nil, indexer.IndexSagas(ctx)
		}, func(_ any, err error) {
			if err != nil {
				ctx.Log().Info().Str("sagas", m.name).Err(err).Msg("the journal has no index of sagas, so listing them slows down as more are deleted")
			}
		})
	}
	return nil
}

func (m *monitor) Receive(ctx *actor.Context, msg any) {
	switch q := msg.(type) {
	case findLocal:
		ctx.Reply(foundLocal{m.local.find(q)})
	case tick:
		actor.Go(ctx, m.countParked, func(n int, err error) {
			if err == nil {
				m.counts.parked.Store(int64(n))
				err = m.local.err(ctx.Now())
			}
			component.FaultsOf(m.sys).Set(component.ReminderStoreDown, m.index.kind+" index", err)
			m.indexErr.Store(&err)
			ctx.AfterKey(tick{}, countEvery, tick{})
		})
	default:
		ctx.Unhandled()
	}
}

// countParked counts the parked sagas in the index. It also compares up to maxChecks entries with
// the journal, and removes the outdated ones.
func (m *monitor) countParked(ctx context.Context) (n int, err error) {
	ctx, end := m.limited(ctx, storeTimeout)
	defer end()
	entries, err := m.index.after(ctx, Parked, "", maxCount)
	if err != nil {
		return 0, err
	}
	checks, from, last := 0, m.checked, ""
	for _, e := range entries {
		if checks < maxChecks && compareIDs(e.id, from) > 0 {
			checks, m.checked = checks+1, e.id
			if p, err := m.read(ctx, e.id, nil); (err == nil || errors.Is(err, ErrNotFound)) && m.removeOutdated(ctx, e, p) {
				continue
			}
		}
		if e.id != last {
			n, last = n+1, e.id
		}
	}
	if checks < maxChecks {
		m.checked = ""
	}
	return n, nil
}

// removeOutdated removes the index entry e if it doesn't match the saga's progress p, and reports
// whether e was outdated. p must have been read after e, or a new entry could be mistaken for an
// outdated one.
func (t *Type) removeOutdated(ctx context.Context, e entry, p progress) bool {
	if p.entry(e.id) == e {
		return false
	}
	_ = t.index.remove(ctx, e) // the next reader tries again
	return true
}

// inMemory asks all nodes that may host the sagas for those in memory that match q, and returns
// their ids.
func (t *Type) inMemory(ctx context.Context, q findLocal) ([]string, error) {
	ids, members := t.local.find(q), t.cluster.State()
	if members.SelfMember().Status == membership.Joining || len(members.Members()) == 0 {
		return nil, errors.New("this node hasn't joined the cluster yet; try again")
	}
	for _, m := range members.Members() {
		if m.Node == members.SelfMember().Node || !m.HasRole(t.entities.Config().Role) || m.Status == membership.Joining || m.Status == membership.Down {
			continue
		}
		to := t.sys.RefOf(actor.Location{System: t.sys.Name(), Addr: m.Node.Addr, UID: m.Node.UID, Path: "/system/" + t.index.kind})
		ask, end := t.limited(ctx, askTimeout)
		var found foundLocal
		_, err := actor.AskAs[actor.ActorIdentity](ask, to, actor.Identify{}) // a node without sagas can't decode q
		if err == nil {
			found, err = actor.AskAs[foundLocal](ask, to, q)
		}
		end()
		if dropped, ok := errors.AsType[*actor.DeadLetterError](err); err != nil && (!ok || dropped.Reason != actor.DropStopped) {
			return nil, fmt.Errorf("ask %s for its sagas: %w", m.Node.Addr, err)
		}
		ids = append(ids, found.IDs...)
	}
	return ids, nil
}
