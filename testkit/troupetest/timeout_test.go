package troupetest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

const approval saga.Signal[bool] = "approval"

func TestAWaitOfTwoDaysTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reviews *saga.Sagas[string]
		troupetest.Start(t, func(n *troupe.Node) (err error) {
			reviews, err = troupe.Saga(n, "review", []saga.Step[string]{saga.Await[string](approval, 48*time.Hour, nil)})
			return err
		}, troupetest.Config{SkipIdlePolls: true})
		require.NoError(t, reviews.Begin(t.Context(), "17", "draft"))

		time.Sleep(48*time.Hour + time.Minute)

		_, status, _ := reviews.Get(t.Context(), "17")
		require.Equal(t, saga.Compensated, status)
	})
}
