package actor

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAWatcherSetKeepsTheOrderOfAList(t *testing.T) {
	random, actors := rand.New(rand.NewPCG(1, 1)), make([]process, 4*watchersIndexed)
	var set watcherSet
	var list []watcher
	for step := range 5000 {
		w := watcher{who: &actors[random.IntN(len(actors))]}
		if growing := step/500%2 == 0; growing == (random.IntN(20) > 0) {
			set.add(w)
			if !slices.Contains(list, w) {
				list = append(list, w)
			}
		} else {
			set.remove(w)
			list = slices.DeleteFunc(list, func(o watcher) bool { return o == w })
		}
		require.Equal(t, len(list), set.len())
		require.LessOrEqual(t, len(set.all), 2*len(list))
		require.True(t, slices.Equal(list, (&watcherSet{all: slices.Clone(set.all)}).take()))
	}
}
