package reminder_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/actors/component"
)

func TestErrLastsAsLongAsTheStoreFails(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		service, down := w.nodes[0].reminders, errors.New("out of order")
		require.NoError(t, service.Err())
		w.change(func() { w.down = down })
		time.Sleep(11 * time.Second)
		synctest.Wait()
		require.ErrorIs(t, service.Err(), down)
		board := component.FaultsOf(w.nodes[0].sys)
		require.Equal(t, "out of order", board.Faults(component.ReminderStoreDown)[0].Reason)
		w.change(func() { w.down = nil })
		time.Sleep(11 * time.Second)
		synctest.Wait()
		require.NoError(t, service.Err())
		require.Empty(t, board.Faults(component.ReminderStoreDown))

		w.change(func() { w.lost, w.refusal = w.reader, 100*time.Millisecond }) // reads work, writes don't
		w.set(0, "a", "due", 0, 0)
		time.Sleep(time.Second)
		for range 100 {
			time.Sleep(50 * time.Millisecond)
			require.Error(t, service.Err())
		}
		w.change(func() { w.lost = "" })
		time.Sleep(11 * time.Second)
		synctest.Wait()
		require.NoError(t, service.Err())
		require.Len(t, w.now().heard["a/due"], 1)
	})
}
