package projection_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/recordtest"
	"github.com/troupe-go/troupe/persistence/projection"
)

func TestARecordStoreKeepsTheFilterAndTheDecision(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		target := projection.AtLeastOnce(recordtest.NewOffsets(), s.handle)
		all := func(cfg *projection.Config) { cfg.Target = target }
		s.sell(t, "ink/1", 1, 1)
		s.sell(t, "pen/1", 1, 1)
		s.runOnce(t, func(cfg *projection.Config) { cfg.Target, cfg.Filter.Kind = target, "pen" })
		s.sell(t, "ink/1", 2, 2)
		p := s.start(t, all)
		require.Contains(t, settled(t, p).Trouble, `belongs to the filter {"kind":"pen"`)
		require.False(t, ask(t, p, projection.Resume{}).Stopped)
		require.NoError(t, actor.GracefulStop(t.Context(), p))
		s.runOnce(t, all)
		require.Equal(t, []string{"pen/1:1", "ink/1:2"}, s.got())
	})
}

func TestARecordStoreRefusesAnotherNumberOfParts(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		cfg := projection.Config{Name: "sales", Journal: s.journal, Target: projection.AtLeastOnce(recordtest.NewOffsets(), s.handle)}
		share := func(parts int) actor.Ref[projection.Command] {
			ref, err := actor.SpawnTyped(s.sys, "", func() actor.Receiver[projection.Command] {
				return projection.NewShare(cfg, projection.Share{Parts: parts, Count: 1})
			})
			require.NoError(t, err)
			return ref
		}
		s.sell(t, "pen/1", 1, 1)
		worker := share(2)
		ask(t, worker, projection.CatchUp{})
		require.NoError(t, actor.GracefulStop(t.Context(), worker))
		share(4)
		synctest.Wait()
		require.Len(t, projection.Running(s.sys), 4)
		for _, part := range projection.Running(s.sys) {
			require.Contains(t, part.Status.Trouble, "stored for 2 parts", part.Name)
		}
	})
}
