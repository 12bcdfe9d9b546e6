package confirmation_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/clustered/confirmation"
	"github.com/troupe-go/troupe/internal/testing/actortest"
)

func TestOnlyALaterHeartbeatConfirmsARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, notified := confirmation.Of(actortest.NewSystem(t)), 0
		results := make(chan string, 10)
		request := func(name string) (cancel func()) {
			return q.Request(func(confirmed bool) { results <- fmt.Sprint(name, " ", confirmed) })
		}
		expect := func(want ...string) {
			t.Helper()
			synctest.Wait()
			var got []string
			for len(results) > 0 {
				got = append(got, <-results)
			}
			require.ElementsMatch(t, want, got)
		}
		request("alone")
		expect("alone true")

		q.OnRequest(func() { notified++ })
		q.SetHasPeers(true)
		request("early")
		cancel := request("cancelled")
		require.Equal(t, 1, notified)
		q.Ask()
		request("late")
		cancel()
		expect()
		q.Confirm()
		expect("early true")
		require.True(t, q.IsWaiting())

		q.SetHasPeers(false)
		expect("late true")

		q.SetHasPeers(true)
		request("before the end")
		q.End()
		request("after the end")
		expect("before the end false", "after the end false")
	})
}
