package delivery_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

func TestStartFunctionsDontRepeatALongName(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		n, name := w.Start("a:1")[0], strings.Repeat("x", 1<<20)
		check := func(_ any, err error) {
			t.Helper()
			require.Error(t, err)
			require.Less(t, len(err.Error()), 1000)
		}
		check(ddata.Start(n, ddata.Config{Name: name}))
		check(delivery.NewProducer[string](n.System(), name, delivery.ProducerConfig{}))
		check(sharding.Start(n, sharding.Config[string]{Name: name}))
		check(sharding.StartDaemon(n, sharding.DaemonConfig[string]{Name: name}))
		check(singleton.Start(n, singleton.Config[string]{Name: name}))
		check(nil, codec.Register[struct{}](n.System().Registry(), name))
	})
}
