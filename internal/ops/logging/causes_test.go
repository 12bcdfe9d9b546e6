package logging

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAFloodOfOneCauseHidesNoOtherCause(t *testing.T) {
	letters := func(n int) string { return strings.Map(func(r rune) rune { return r - '0' + 'a' }, strconv.Itoa(n)) }
	for title, c := range map[string]struct {
		text  func(n int) string
		lines int
	}{
		"the same text":    {func(int) string { return "the bank is closed" }, 1},
		"the subject's id": {func(n int) string { return "no wallet/order-" + letters(n) + "x" }, 1},
		"a number":         {func(n int) string { return fmt.Sprintf("request r%d has failed", n) }, maxVariants},
		"a name":           {func(n int) string { return "customer " + letters(n) + " is unknown" }, maxSimilar},
	} {
		t.Run(title, func(t *testing.T) {
			const failures = 2000
			var causes Causes
			now, lines, counted := time.Unix(0, 0), 0, 0
			take := func(id, text string) bool {
				due, unlogged := causes.Take(now, "charge", id, text)
				counted += unlogged
				return due
			}
			for n := range failures {
				if take("order-"+letters(n)+"x", c.text(n)) {
					lines++
				}
			}
			require.Equal(t, c.lines, lines)
			require.True(t, take("1", "certificate expired"))
			require.Equal(t, failures-lines, counted)

			require.False(t, take("2", "certificate expired"))
			now = now.Add(causeWindow)
			require.True(t, take("3", "certificate expired"))
		})
	}
}

func TestEachSourceHasItsOwnLimitOfCauses(t *testing.T) {
	var causes Causes
	for _, source := range []string{"charge", "ship"} {
		lines := 0
		for n := range 100 {
			if due, _ := causes.Take(time.Unix(0, 0), source, "1", strings.Repeat("x", n+1)); due {
				lines++
			}
		}
		require.Equal(t, maxCauses, lines)
	}
}
