package components_test

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// popularBookings returns a service whose bookings all go to one entity or singleton. Each of its
// appends takes bookingTime.
func popularBookings(isSingleton bool, commandsPerAppend int) bookingService {
	return func(n *troupe.Node, desk *counterDesk) (func(string) actor.Ref[Booking], error) {
		stored := persistence.Config[int]{CommandsPerAppend: commandsPerAppend}
		stored.Journal = persistencetest.NewFaulty(persistence.NewMemory(), func(op persistencetest.Op, _ string, _ int) persistencetest.Fault {
			if op == persistencetest.OpAppend {
				return persistencetest.Slow(n.System().Clock(), bookingTime)
			}
			return persistencetest.Fault{}
		})
		if isSingleton {
			ref, err := troupe.EventSourcedSingleton(n, "booking", bookings{desk: desk}, troupe.SingletonConfig[int, Booking]{Persistence: stored})
			return func(string) actor.Ref[Booking] { return ref }, err
		}
		all, err := troupe.EventSourced(n, "booking", bookings{desk: desk}, troupe.EntityConfig[int, Booking]{Persistence: stored})
		return func(string) actor.Ref[Booking] { return all.Ref("popular") }, err
	}
}

func TestTheMetricsShowHowManyCommandsShareAnAppend(t *testing.T) {
	for name, isSingleton := range map[string]bool{"entity": false, "singleton": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := openOffice(t, popularBookings(isSingleton, 256))
				commands, writes := o.metric("persistence_commands_total")[0].Value, o.metric("persistence_writes_total")[0].Value
				var callers sync.WaitGroup
				for range 100 {
					callers.Go(func() {
						_, err := actor.Ask(t.Context(), o.ref(""), Booking{})
						assert.NoError(t, err)
					})
					time.Sleep(time.Microsecond) // the first booking's append has begun before the others arrive
				}
				callers.Wait()
				require.Equal(t, commands+100, o.metric("persistence_commands_total")[0].Value)
				require.Equal(t, writes+2, o.metric("persistence_writes_total")[0].Value)
			})
		})
	}
}

func TestTheDoctorNamesTheSettingForAnEntityThatCannotKeepUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openOffice(t, popularBookings(false, 0))
		o.offer(2.5, 6*time.Second, false)
		findings := doctor.Examine(o.node.Cluster())
		o.callers.Wait()
		at := slices.IndexFunc(findings, func(f doctor.Finding) bool { return f.Rule == "bottleneck" })
		require.GreaterOrEqual(t, at, 0, "%v", findings)
		require.Contains(t, findings[at].Cure, "CommandsPerAppend")
	})
}
