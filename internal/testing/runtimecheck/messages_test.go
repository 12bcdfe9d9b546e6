package runtimecheck

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// TestMessageChecker feeds the checker with counts that a correct runtime never produces.
func TestMessageChecker(t *testing.T) {
	sys := observedSystem(t)
	for title, c := range map[string]struct {
		sent, stashed, handled, dropped int
		reason                          actor.DropReason
		wrong                           string
	}{
		"all handled":            {sent: 2, handled: 2},
		"one stashed, and again": {sent: 1, stashed: 1, handled: 2},
		"one is lost":            {sent: 2, handled: 1, wrong: "2 sent and 0 stashed, but 1 handled and 0 dead letters"},
		"one is handled twice":   {sent: 1, handled: 2, wrong: "1 sent and 0 stashed, but 2 handled and 0 dead letters"},
		"a stashed one is lost":  {sent: 1, stashed: 1, handled: 1, wrong: "1 sent and 1 stashed"},
		"an uncounted drop":      {sent: 1, dropped: 1, reason: actor.DropTooLarge, wrong: "1 dead letters (too large), of which the system counted 0"},
		"a drop without a send":  {dropped: 1, reason: actor.DropTooLarge, wrong: "0 sent and 0 stashed, but 0 handled and 1 dead letters"},
	} {
		t.Run(title, func(t *testing.T) {
			l := &MessageChecker{}
			o := l.Observer()
			pid, err := sys.Spawn("", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
			require.NoError(t, err)
			for range c.sent {
				_, err := o.Send(access.Sending{To: pid, Message: "m"})
				require.NoError(t, err)
			}
			for kind, n := range map[handle.ActivityKind]int{handle.ActivityStashed: c.stashed, handle.ActivityHandled: c.handled, handle.ActivityDropped: c.dropped} {
				for range n {
					o.Activity(access.Activity{Kind: kind, Actor: pid, Reason: c.reason})
				}
			}
			wrong := strings.Join(l.Violations(sys), "\n")
			if c.wrong == "" {
				require.Empty(t, wrong)
			} else {
				require.Contains(t, wrong, c.wrong)
			}
		})
	}
}
