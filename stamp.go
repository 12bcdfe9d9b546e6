package troupe

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/persistence"
)

// checkStamp tells the membership protocol the journal's stamp, and stops the node if the journal would refuse the
// writes of its cluster. The protocol then ends the other members, including those without a store.
func (st *storage) checkStamp(n *Node, stamp uint64) {
	cl := n.cluster
	created := uint64(cl.State().Created)
	if !st.exclusive || created == 0 {
		return
	}
	cl.AdminRef(cl.Self().Addr).PID().Tell(membership.JournalRead{Stamp: int64(min(stamp, math.MaxInt64)), Setting: st.journalKey})
	if stamp > created {
		n.fail(fmt.Errorf("%w: the journal has seen a cluster that is %v newer than this one: restart the node; "+
			"if this error repeats, stop all nodes and start them again, with a first seed that has the store", persistence.ErrFenced, time.Duration(stamp-created)))
	}
}

// watch ties the node's readiness to the store, and stops the node when another cluster has taken the
// store over.
func (st *storage) watch(n *Node) error {
	if st.store == nil {
		return nil
	}
	if err := st.separate.declare(n.cluster); err != nil {
		return err
	}
	n.cluster.ReadyWhen("store", st.store.Err)
	sys := n.System()
	pid, err := sys.Internal().Spawn("store-watcher", func() actor.Actor { return &storeWatcher{storage: st, node: n} })
	if err != nil {
		return err
	}
	if st.exclusive {
		n.cluster.Subscribe(pid)
	}
	return errors.Join(actor.Subscribe[persistence.Failed](sys, pid), actor.Subscribe[condition.Refusal](sys, pid),
		actor.Subscribe[fencing.Refused](sys, pid))
}

const (
	// stampEvery limits how often refused writes and removed members make the node read the stamp.
	stampEvery = 10 * time.Second
	// rivalStampEvery is the time between two reads while there is another cluster, which may write at any moment.
	rivalStampEvery = time.Second
	// rivalFor is how long the report of another cluster counts. Reports repeat once a minute.
	rivalFor = 2 * time.Minute
)

// storeWatcher tells two causes of a refused write apart. If the entity has moved, the cluster handles
// that. If another cluster has written, no entity of this cluster can recover until it restarts. The watcher
// also follows the stamp while two clusters exist, because the stamp decides which of them ends.
type storeWatcher struct {
	*storage
	node       *Node
	pausing    bool // the stamp is being read, or the pause after a read lasts
	pending    bool // there has been a reason to read since that read began
	rivalUntil time.Time
}

// stampDue ends the pause after a read of the stamp.
type stampDue struct{}

func (w *storeWatcher) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case persistence.Failed:
		if errors.Is(m.Err, persistence.ErrFenced) {
			w.refused(m.Err, actor.Epoch{})
		}
	case condition.Refusal:
		w.refused(m.Err, m.Newest)
	case fencing.Refused:
		w.refused(m, actor.Epoch{}) // a guard may compare the epochs of another service
	case cluster.Change:
		if slices.ContainsFunc(m.Events, isRival) {
			w.pending, w.rivalUntil = true, ctx.Now().Add(rivalFor)
		}
		w.pending = w.pending || slices.ContainsFunc(m.Events, isRemoval)
	case stampDue:
		w.pausing = false
		w.pending = w.pending || ctx.Now().Before(w.rivalUntil)
	}
	if w.pending && !w.pausing {
		w.read(ctx)
	}
}

// isRival reports whether an event tells of a cluster that was formed separately.
func isRival(e membership.Event) bool {
	other, ok := e.(membership.OtherCluster)
	return ok && other.Created != other.Own
}

// isRemoval reports whether an event tells of a member that has gone, perhaps because it found the cluster fenced.
func isRemoval(e membership.Event) bool {
	_, ok := e.(membership.MemberRemoved)
	return ok
}

func (w *storeWatcher) read(ctx *actor.Context) {
	w.pending, w.pausing = false, true
	actor.Go(ctx, w.store.Stamp, func(stamp uint64, err error) {
		pause := stampEvery
		if ctx.Now().Before(w.rivalUntil) {
			pause = rivalStampEvery
		}
		ctx.After(pause, stampDue{})
		if err != nil {
			w.pending = true
			return
		}
		w.checkStamp(w.node, stamp)
	})
}

// refused stops the node if the refusal proves that the node was replaced, and otherwise asks for the stamp.
func (w *storeWatcher) refused(err error, newest actor.Epoch) {
	if persistence.IsOwned(err) {
		w.node.fail(explainOwner(err))
		return
	}
	if newest.Cluster > uint64(w.node.cluster.State().Created) {
		w.checkStamp(w.node, newest.Cluster)
	}
	w.pending = w.exclusive
}
