package main

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	reporter = 2 // the node that runs the projections, and hosts no carts
	// laterStates is enough states to make a durable state delete its first one.
	laterStates = 20
	// vouchers is the number of carts with a voucher. There are enough for both hosts to get some.
	vouchers = 16
)

// update is a cluster whose nodes are being replaced.
type update struct {
	*deployment
	replacements int // number of nodes that have been replaced
}

// updateAndRollBack updates Troupe, and then the program. It rolls both back, and updates them again.
func updateAndRollBack(t *testing.T, b builds, data string) {
	u := &update{deployment: newDeployment(t, data, hostRole, hostRole, reportsRole)}
	u.startAll(program{b.released, plain})

	u.replace(program{b.working, plain}, 0, reporter, 1)
	requireRenameRefused(t, b, data)
	u.requireOnlyTaggedErasuresWait()
	u.outliveTags("idle")
	u.outliveTags("busy")

	u.replace(program{b.working, voucher}, 1, 0)
	carts := map[string]View{} // what each cart with a voucher should contain
	for i := range vouchers {
		id := fmt.Sprint("voucher-", i)
		u.change(id, Change{Items: 1, Code: "SPRING"})
		carts[id] = View{1, "SPRING"}
	}

	u.replace(program{b.working, plain}, 0)
	u.emptyHalfOf(carts)
	u.replace(program{b.working, plain}, 1)
	for id, want := range carts {
		if want.Code != "" {
			u.requireUnclearReset(u.try(id, Change{Empties: true}))
		}
	}

	u.replace(program{b.released, plain}, 1, reporter, 0)
	requireRenameRefused(t, b, data)
	for id, want := range carts {
		u.change(id, Change{Items: 1})
		carts[id] = View{want.Items + 1, want.Code}
	}
	u.addStates("busy") // the release deletes further states, and must leave the remembered tags alone

	u.replace(program{b.working, voucher}, reporter, 0, 1)
	for id, want := range carts {
		require.Equal(t, want, u.read(id), id)
	}
	u.requireOnlyTaggedErasuresWait()
	for _, id := range []string{"idle", "busy"} {
		u.change(id, Change{Erases: true})
		u.awaitProjectedErasure(heldTag, id)
		u.awaitProjectedErasure(waivedTag, id)
	}
}

// replace restarts the nodes with a program, one at a time. After each, it checks that a recorded hold works.
func (u *update) replace(p program, nodes ...int) {
	u.t.Helper()
	for _, node := range nodes {
		u.stop(node)
		u.start(node, p, "1h")
		u.awaitReady()
		u.replacements++
		u.whileAnErasureWaits(fmt.Sprint("held-", u.replacements), func() {})
	}
}

// whileAnErasureWaits calls f while the projection with heldTag is paused, and holds the erasure of a new cart.
func (u *update) whileAnErasureWaits(id string, f func()) {
	u.t.Helper()
	await[any](u.deployment, reporter, "/pause", nil, nil)
	u.change(id, Change{Items: 1, Tags: []string{heldTag}})
	u.change(id, Change{Erases: true})
	f()
	require.True(u.t, await[bool](u.deployment, 0, "/has-first-state/"+id, nil, nil), "the erasure of %s hasn't waited", id)
	await[any](u.deployment, reporter, "/resume", nil, nil)
	u.awaitProjectedErasure(heldTag, id)
	u.awaitFirstStateDeleted(id)
}

// requireOnlyTaggedErasuresWait requires that the paused projection doesn't delay the erasure of a cart
// without its tag.
func (u *update) requireOnlyTaggedErasuresWait() {
	u.t.Helper()
	u.whileAnErasureWaits(fmt.Sprint("tagged-", u.replacements), func() {
		id := fmt.Sprint("untagged-", u.replacements)
		u.change(id, Change{Items: 1})
		u.change(id, Change{Erases: true})
		u.awaitFirstStateDeleted(id)
	})
}

// outliveTags stores a state with both tags, and then others, until no remaining event has a tag.
func (u *update) outliveTags(id string) {
	u.t.Helper()
	u.change(id, Change{Items: 1, Tags: []string{heldTag, waivedTag}})
	u.addStates(id)
	u.awaitFirstStateDeleted(id)
}

func (u *update) addStates(id string) {
	u.t.Helper()
	for range laterStates {
		u.change(id, Change{Items: 1})
	}
}

func (u *update) awaitFirstStateDeleted(id string) {
	u.t.Helper()
	await(u.deployment, 0, "/has-first-state/"+id, nil, func(has bool) bool { return !has })
}

func (u *update) awaitProjectedErasure(tag, id string) {
	u.t.Helper()
	await(u.deployment, reporter, "/status", nil, func(s Status) bool { return slices.Contains(s.Erased, tag+" "+id) })
}

// emptyHalfOf tries to empty every second cart while the hosts run different editions, and notes the results
// in carts. A host that knows the voucher removes it together with the items, and the other one must refuse.
func (u *update) emptyHalfOf(carts map[string]View) {
	u.t.Helper()
	for i := 0; i < vouchers; i += 2 {
		id := fmt.Sprint("voucher-", i)
		if failure := u.try(id, Change{Empties: true}); failure != "" {
			u.requireUnclearReset(failure)
		} else {
			carts[id] = View{}
		}
	}
}

func (u *update) requireUnclearReset(failure string) {
	u.t.Helper()
	require.Contains(u.t, failure, "Voucher of carts.Cart.v1; to discard the whole state, return the effect Delete")
}
