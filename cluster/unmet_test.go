package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheVerdictOnANodeThatHasNeverAnswered(t *testing.T) {
	now := time.Unix(1000, 0)
	silent := func(length, checkedAgo time.Duration) unmetSilence {
		return unmetSilence{length * time.Second, now.Add(-checkedAgo * time.Second)}
	}
	counts := unmetFacts{watched: true, seesAll: true}
	for name, c := range map[string]struct {
		before, after unmetSilence
		facts         unmetFacts
		want          unmetVerdict
	}{
		"a member is left to downing":      {before: silent(29, 1), facts: unmetFacts{member: true, watched: true, seesAll: true}, want: unmetMember},
		"a tombstone is enough":            {facts: unmetFacts{buried: true}, want: unmetDead},
		"the first check starts the count": {facts: counts, after: silent(0, 0)},
		"29 s aren't enough":               {before: silent(28, 1), facts: counts, after: silent(29, 0)},
		"30 s are enough":                  {before: silent(29, 1), facts: counts, after: silent(30, 0), want: unmetDead},
		"an unwatch resets the count":      {before: silent(29, 1), facts: unmetFacts{seesAll: true}},
		"a partial view resets the count":  {before: silent(29, 1), facts: unmetFacts{watched: true}},
		"a pause of this node is left out": {before: silent(1, 60), facts: counts, after: silent(3, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			after, verdict := c.before.judge(now, c.facts)
			require.Equal(t, c.want, verdict)
			require.Equal(t, c.after, after)
		})
	}
}
