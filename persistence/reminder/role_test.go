package reminder_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// bell is an entity that reports its deliveries.
type bell chan<- reminder.Delivery

func (b bell) Receive(ctx *actor.Context, d reminder.Delivery) {
	b <- d
	actor.Reply(ctx, d, reminder.Done{})
}

func TestRemindersTakeTheRoleOfTheirEntities(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Start("lighthouse:1")
		n := w.Open("a:1", func(c *clustertest.Config) { c.Roles = []string{"app"} })
		rung := make(chan reminder.Delivery, 10)
		service, err := reminder.New(n.System(), reminder.Config[reminder.Delivery]{Name: "bell", Store: &reminder.Memory{}, Workers: 1})
		require.NoError(t, err)
		bells, err := sharding.Start(n, sharding.Config[reminder.Delivery]{
			Name: "bell", Role: "app", New: func(*sharding.Entity) actor.Receiver[reminder.Delivery] { return bell(rung) },
		})
		require.NoError(t, err)
		require.NoError(t, service.Start(n, bells.Ref))
		require.NoError(t, service.Set(t.Context(), reminder.Reminder{Entity: "door", Name: "once", At: time.Now().Add(time.Second)}))
		w.Until("the reminder arrives", time.Minute, func() bool { return len(rung) > 0 })
		require.NoError(t, n.Ready())
	})
}
