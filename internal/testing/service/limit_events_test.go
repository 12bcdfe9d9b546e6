package service_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestAProjectionOfAllEventsOmitsThoseOfALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		desk, bank := outboxtest.NewDesk(), &outboxtest.Bank{}
		desk.Answer()
		node := troupetest.Start(t, func(n *troupe.Node) error { return errors.Join(desk.Setup(n), bank.Setup(n)) })
		_, err := desk.Triages.Run(t.Context(), "acme-1", "acme")
		require.NoError(t, err)
		require.NoError(t, bank.Pay(t.Context(), "order", "42", 1))

		var ids []string
		_, err = actor.SpawnTyped(node.System(), "all", func() actor.Receiver[projection.Command] {
			return projection.New(projection.Config{
				Name: "all", Journal: node.Backend().Store,
				Target: projection.AtLeastOnce(&projection.Memory{}, func(_ context.Context, events []projection.Event) error {
					for _, e := range events {
						ids = append(ids, e.PersistenceID)
					}
					return nil
				}),
			})
		})
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		require.Equal(t, []string{"order/1", "account/42"}, ids)
	})
}
