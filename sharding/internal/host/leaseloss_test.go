package host

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAShardThatLostItsLeaseForwardsOnlyTheMessagesOfItsNode(t *testing.T) {
	for _, c := range []struct {
		what   string
		script func(tab *Table, sh *entitySet, open func())
		want   []any
	}{
		{"they have waited for the new home", func(tab *Table, _ *entitySet, open func()) {
			_, _ = tab.Send(there("theirs")), tab.Send(here("mine"))
			time.Sleep(2 * leaseLossWindow)
			open()
		}, []any{"mine"}},
		{"they arrive after the new home is known", func(tab *Table, _ *entitySet, open func()) {
			open()
			_, _ = tab.Send(there("theirs")), tab.Send(here("mine"))
			time.Sleep(leaseLossWindow)
			_ = tab.Send(there("much later"))
		}, []any{"mine", "much later"}},
		{"they wait for a later hand-off", func(tab *Table, _ *entitySet, open func()) {
			open()
			time.Sleep(leaseLossWindow)
			tab.Hold(0)
			_ = tab.Send(there("theirs"))
			open()
		}, []any{"theirs"}},
		{"they had reached the shard", func(tab *Table, sh *entitySet, open func()) {
			tab.routes[0].attach(sh, sh.pid)
			tab.RecordLeaseLoss(0)
			sh.records.get("e").buffered = []Message{here("from a mailbox")}
			tab.waiting.Add(1)
			tab.discard(tab.routes[0].detach(sh))
			_ = tab.Send(here("mine"))
			open()
		}, []any{"mine"}},
		{"the shard has been here again", func(tab *Table, sh *entitySet, open func()) {
			tab.routes[0].attach(sh, sh.pid)
			tab.discard(tab.routes[0].detach(sh))
			_ = tab.Send(there("theirs"))
			open()
		}, []any{"theirs"}},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tab, sh, _, _ := newTestTable(t)
				next := sink{got: make(chan any, 100)}
				tab.RecordLeaseLoss(0)
				c.script(tab, sh, func() { tab.Open(0, tab.sys.NewRef("/test/next", next)) })
				synctest.Wait()
				var got []any
				for _, m := range next.take() {
					got = append(got, m.(Envelope).Msg)
				}
				require.Equal(t, c.want, got)
				require.Zero(t, tab.waiting.Load())
			})
		})
	}
}
