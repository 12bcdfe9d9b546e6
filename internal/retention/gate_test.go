package retention

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/internal/testing/actortest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestAFullGateRefusesAnErasure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, err := Of(actortest.NewSystem(t))
		require.NoError(t, err)
		down := errors.New("the reader is down")
		gate.Add(Reader{Reads: func(string) bool { return true }, Await: func(context.Context, string, uint64) error { return down }})
		for n := range postponedMax {
			if now, err := gate.Admit(Deletion{ID: strconv.Itoa(n), Erases: true}, time.Second); now || err != nil {
				t.Fatalf("erasure %d wasn't postponed: %v", n, err)
			}
		}
		_, err = gate.Admit(Deletion{ID: "one more", Erases: true}, time.Second)
		require.ErrorIs(t, err, down)
		_, err = gate.Admit(Deletion{ID: "0", To: 2, Erases: true}, time.Second)
		require.NoError(t, err, "a waiting erasure can be extended")
	})
}
