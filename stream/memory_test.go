package stream_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/stream"
)

type wantBlobs struct{ stream.Yields[[]byte] }

func TestStreamsWithSlowConsumersStayWithinTheNodesLimit(t *testing.T) {
	onStage(t, func(s *stage) {
		const limit, streams = 4 << 20, 20
		s.cfg.MailboxBytes = limit
		s.server = s.system()
		s.caller = s.server
		ref := s.serve(func(ctx *actor.Context) {
			e := stream.NewEmitter(ctx, wantBlobs{}, stream.EmitterConfig{Overflow: stream.DropNewest})
			go func() {
				for range 200 {
					_ = e.Emit(make([]byte, 10_000))
					time.Sleep(time.Millisecond)
				}
				e.Close(nil)
			}()
		})
		for range streams {
			go func() {
				for range stream.Ask(s.Context(), ref, wantBlobs{}) {
					time.Sleep(time.Second)
				}
			}()
		}
		time.Sleep(500 * time.Millisecond)
		synctest.Wait()
		require.InDelta(s, limit*3/4, s.server.MailboxBytes(), limit/3)
		time.Sleep(4 * time.Minute)
		require.Zero(s, s.server.MailboxBytes())
	})
}
