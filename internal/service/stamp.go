package service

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
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/persistence"
)

// CheckStamp is called when the node is Up. It stops the node with fail if a newer cluster had
// written to the journal when st was opened.
func (st *Storage) CheckStamp(cl *cluster.Cluster, fail func(error)) {
	st.checkStamp(cl, fail, st.stamp)
}

// checkStamp compares stamp, the formation time of the newest cluster that has written to the
// journal, with that of the cluster. If stamp is newer, the journal would refuse this cluster's
// writes, so checkStamp stops the node. It also reports stamp to the membership protocol, which
// then stops the other members, including those without a store. It does nothing if the journal
// isn't exclusive to this cluster, or if the node hasn't joined yet. In a few cases, which
// docs/concepts/split-brain.md lists, only this node stops.
func (st *Storage) checkStamp(cl *cluster.Cluster, fail func(error), stamp uint64) {
	created := uint64(cl.State().Created)
	if !st.exclusive || created == 0 {
		return
	}
	cl.AdminRef(cl.Self().Addr).PID().Tell(gossip.JournalRead{Stamp: int64(min(stamp, math.MaxInt64)), Setting: st.journalKey})
	if stamp > created {
		fail(fmt.Errorf("%w: the journal has seen a cluster that is %v newer than this one: restart the node; "+
			"if this error repeats, stop all nodes and start them again, with a first seed that has the store", persistence.ErrFenced, time.Duration(stamp-created)))
	}
}

// Watch makes the node's readiness depend on the health of the store. It also starts the
// storeWatcher, which stops the node with fail if another cluster takes the store over.
func (st *Storage) Watch(cl *cluster.Cluster, fail func(error)) error {
	if st.store == nil {
		return nil
	}
	if err := st.separate.declare(cl); err != nil {
		return err
	}
	cl.ReadyWhen("store", st.store.Err)
	sys := cl.System()
	pid, err := access.Spawner(sys).Spawn("store-watcher", func() actor.Actor { return &storeWatcher{Storage: st, cluster: cl, fail: fail} })
	if err != nil {
		return err
	}
	if st.exclusive {
		cl.Subscribe(pid)
	}
	return errors.Join(actor.Subscribe[persistence.Failed](sys, pid), actor.Subscribe[component.Refusal](sys, pid),
		actor.Subscribe[fencing.Refused](sys, pid))
}

const (
	// stampEvery is the minimum interval between the reads of the journal's stamp that refused
	// writes and removed members trigger.
	stampEvery = 10 * time.Second
	// otherClusterStampEvery is the interval between reads of the journal's stamp while a second
	// cluster is known to exist. It is short because that cluster may write at any moment.
	otherClusterStampEvery = time.Second
	// otherClusterTTL is how long a second cluster is assumed to exist after it was last reported.
	// The reports repeat once a minute.
	otherClusterTTL = 2 * time.Minute
)

// storeWatcher is an actor that stops the node if another cluster has written to its journal.
//
// A fenced write has two possible causes, which the watcher distinguishes by reading the journal's
// stamp. If the entity has merely moved, sharding handles that. If a newer cluster has written, no
// entity of this cluster can recover until the cluster restarts. The watcher also polls the stamp
// while two clusters exist, because the stamp decides which of them has to stop.
type storeWatcher struct {
	*Storage
	cluster *cluster.Cluster
	fail    func(error) // stops the node
	// Set while the journal's stamp is being read, and during the pause before the next read is
	// allowed.
	pausing           bool
	pending           bool // set if the journal's stamp needs to be read again
	otherClusterUntil time.Time
}

// stampDue is the timer message that allows the storeWatcher to read the journal's stamp again.
type stampDue struct{}

func (w *storeWatcher) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case persistence.Failed:
		if errors.Is(m.Err, persistence.ErrFenced) {
			w.refused(m.Err, actor.Epoch{})
		}
	case component.Refusal:
		w.refused(m.Err, m.Newest)
	case fencing.Refused:
		// Pass no epoch, because the epochs in a fencing guard may belong to another service.
		w.refused(m, actor.Epoch{})
	case cluster.Change:
		if slices.ContainsFunc(m.Events, isOtherCluster) {
			w.pending, w.otherClusterUntil = true, ctx.Now().Add(otherClusterTTL)
		}
		w.pending = w.pending || slices.ContainsFunc(m.Events, isRemoval)
	case stampDue:
		w.pausing = false
		w.pending = w.pending || ctx.Now().Before(w.otherClusterUntil)
	}
	if w.pending && !w.pausing {
		w.read(ctx)
	}
}

// isOtherCluster reports whether e announces a second cluster that was formed separately from this
// one.
func isOtherCluster(e membership.Event) bool {
	other, ok := e.(membership.OtherCluster)
	return ok && other.Created != other.Own
}

// isRemoval reports whether e is the removal of a member. That member may have stopped because it
// found that the journal has fenced this cluster.
func isRemoval(e membership.Event) bool {
	_, ok := e.(membership.MemberRemoved)
	return ok
}

func (w *storeWatcher) read(ctx *actor.Context) {
	w.pending, w.pausing = false, true
	actor.Go(ctx, w.store.Stamp, func(stamp uint64, err error) {
		pause := stampEvery
		if ctx.Now().Before(w.otherClusterUntil) {
			pause = otherClusterStampEvery
		}
		ctx.After(pause, stampDue{})
		if err != nil {
			w.pending = true
			return
		}
		w.checkStamp(w.cluster, w.fail, stamp)
	})
}

// refused handles a write that the store refused with err. newest is the store's newest epoch, or
// zero if unknown. If err or newest proves that another cluster has taken the store over, refused
// stops the node. Otherwise it schedules a read of the journal's stamp, provided that the journal
// is exclusive to this cluster.
func (w *storeWatcher) refused(err error, newest actor.Epoch) {
	if persistence.IsOwned(err) {
		w.fail(explainOwner(err))
		return
	}
	if newest.Cluster > uint64(w.cluster.State().Created) {
		w.checkStamp(w.cluster, w.fail, newest.Cluster)
	}
	w.pending = w.exclusive
}
