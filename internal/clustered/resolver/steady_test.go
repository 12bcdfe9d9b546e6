package resolver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

// custom is a strategy that an application has defined.
type custom struct{ downing.KeepMajority }

// flap shows a resolver the broken links in turn, two seconds apart, and returns its first decision
// within the time. The first member is the viewing node, and g is dead.
func flap(t *testing.T, s downing.Strategy, members string, within time.Duration, broken ...string) (downing.Decision, time.Duration) {
	r, start := New(s), time.Unix(1000, 0)
	for at := time.Duration(0); at <= within; at += 250 * time.Millisecond {
		v := view(t, sides(members+" | {g}"), 0, "", broken[int(at/(2*time.Second))%len(broken)])
		if d := r.Step(start.Add(at), v); d.Verdict != downing.Nothing {
			return d, at
		}
		require.True(t, r.Next().IsZero() || r.Next().After(start.Add(at)), "the resolver must not spin")
	}
	return downing.Decision{}, 0
}

func TestAMajorityThatWasConnectedThroughoutCarriesOn(t *testing.T) {
	const deadline = 8750 * time.Millisecond
	for title, c := range map[string]struct {
		strategy downing.Strategy
		members  string
		broken   []string
		want     downing.Verdict
	}{
		"a member of the majority":            {downing.KeepMajority{}, "{a b c d}", []string{"ad bd", ""}, downing.Nothing},
		"the member whose links flap":         {downing.KeepMajority{}, "{d a b c}", []string{"ad bd", ""}, downing.DownOwn},
		"the same, connected at the deadline": {downing.KeepMajority{}, "{d a b c}", []string{"", "ad bd"}, downing.DownOwn},
		"majorities that change":              {downing.KeepMajority{}, "{a b c d}", []string{"ad bd cd", "ac bc cd"}, downing.DownAll},
		"a joiner may be Up elsewhere":        {downing.KeepMajority{}, "{a b dj}", []string{"ab", ""}, downing.DownAll},
		"a quorum":                            {downing.StaticQuorum{Size: 3}, "{a b c d}", []string{"ad bd", ""}, downing.Nothing},
		"a majority with the oldest":          {downing.KeepOldest{}, "{c d e a}", []string{"ac ad ae", ""}, downing.Nothing},
		"a minority with the oldest":          {downing.KeepOldest{}, "{d e a b}", []string{"ad ae", "bd be"}, downing.DownAll},
		"a minority may get the lease":        {downing.LeaseMajority{}, "{a b c d}", []string{"ad bd", ""}, downing.DownAll},
		"an unknown strategy":                 {custom{}, "{a b c d}", []string{"ad bd", ""}, downing.DownAll},
	} {
		t.Run(title, func(t *testing.T) {
			d, at := flap(t, c.strategy, c.members, time.Minute, c.broken...)
			require.Equal(t, c.want, d.Verdict, d)
			if c.want == downing.DownOwn {
				require.Equal(t, []membership.Node{node(c.members[1:2])}, d.Down)
			}
			if c.want != downing.Nothing {
				require.GreaterOrEqual(t, at, deadline)
				require.LessOrEqual(t, at, deadline+2*time.Second)
			}
		})
	}
}

func TestAMemberThatCarriesOnWaitsAsAfterANewFault(t *testing.T) {
	steady := []string{"ad bd", "", "ad bd", "", "ad bd"}
	d, at := flap(t, downing.KeepMajority{}, "{a b c d}", time.Minute, append(steady, "", "", "", "", "")...)
	require.Equal(t, []membership.Node{node("g")}, d.Down)
	require.Equal(t, 15*time.Second, at, "others go down only when nothing has changed for StableAfter")

	d, at = flap(t, downing.KeepMajority{}, "{a b c d}", time.Minute, append(steady, "ac bc cd", "ad bd cd", "ac bc cd", "ad bd cd")...)
	require.Equal(t, downing.DownAll, d.Verdict)
	require.Equal(t, 17500*time.Millisecond, at, "the majority is checked again after the same time")
}
