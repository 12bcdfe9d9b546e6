package deliveries

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// A pointer in a message, as in a PID or a context, may lead to memory that other goroutines change, and to
// the deliveries of other actors.
func TestTheFinderSearchesNoInterfaceBehindAPointerInAMessage(t *testing.T) {
	type holder struct{ attempt *Attempt }
	type box struct{ content any }
	type boxes struct{ all []any }
	a := NewStream(Producer{}, actor.PID{}, false, nil).NewAttempt(1)
	var f Finder
	for _, message := range []any{
		holder{a}, &holder{a}, box{holder{a}}, &box{holder{a}}, box{&holder{a}}, struct{ *holder }{&holder{a}}, &boxes{[]any{1, &holder{a}}},
	} {
		require.Same(t, a, f.First(message), "%#v", message)
	}
	for _, message := range []any{
		nil, 7, struct{ *box }{&box{holder{a}}}, box{&box{holder{a}}}, box{&boxes{[]any{holder{a}}}}, []*box{{holder{a}}},
	} {
		require.Nil(t, f.First(message), "%#v", message)
	}
}
