package kafkatest

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-go/troupe/internal/testing/kafkaserver"
	"github.com/troupe-go/troupe/testkit"
)

// private starts a real broker that only one test uses.
func private(t testing.TB, start func(kafkaserver.Options) (*kafkaserver.Server, error), settings string) *Broker {
	t.Helper()
	server, err := start(kafkaserver.Options{Settings: settings})
	kafkaserver.Require(t, err)
	t.Cleanup(server.Stop)
	return &Broker{t: t, addr: server.Addr(), server: server}
}

// Old starts a broker whose fetches have no topic ids, until [Broker.Upgrade] is called. It is a real
// broker if the flag -kafka.real is set.
func Old(t testing.TB) *Broker {
	t.Helper()
	if *useReal {
		return private(t, kafkaserver.StartOld, "")
	}
	return Fake(t, kfake.MaxVersions(kversion.V3_0_0()))
}

// Upgrade replaces a broker from [Old] with a newer version, which has the same address and data.
func (b *Broker) Upgrade() {
	b.t.Helper()
	if b.server != nil {
		require.NoError(b.t, b.server.Upgrade())
		return
	}
	b.Kill()
	b.opts = append(b.opts, kfake.MaxVersions(kversion.Stable()))
	b.Restart()
}

// Forgetful starts a broker for [Broker.ExpireOffsets]. If the flag -kafka.real is set, it is a real
// broker that keeps the offsets of a group without members for a minute, the shortest time possible.
func Forgetful(t testing.TB) *Broker {
	t.Helper()
	if *useReal {
		return private(t, kafkaserver.Start, "offsets.retention.minutes=1\noffsets.retention.check.interval.ms=1000\n")
	}
	return Fake(t)
}

// ExpireOffsets waits until a broker from [Forgetful] has forgotten the offsets of a group without
// members. The fake broker never does that by itself, so its group is deleted.
func (b *Broker) ExpireOffsets(group string) {
	b.t.Helper()
	admin := kadm.NewClient(b.Client())
	testkit.Eventually(b.t, 5*time.Minute, func() error {
		if b.server == nil {
			_, _ = admin.DeleteGroup(b.t.Context(), group) // the offsets show whether it has worked
		}
		offsets, err := admin.FetchOffsets(b.t.Context(), group)
		switch {
		case errors.Is(err, kerr.GroupIDNotFound):
			return nil
		case len(offsets) > 0:
			time.Sleep(100 * time.Millisecond) // faster polling would take a core from the broker
			return errors.New("the group still has offsets")
		}
		return err
	})
}
