package service_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/storekit"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

type diagnose func(ctx context.Context) ([]persistence.Diagnosis, error)

// diagnosed is a store whose diagnoses the test chooses.
type diagnosed struct {
	*persistence.Memory
	diagnose atomic.Pointer[diagnose]
	calls    atomic.Int64
}

func newDiagnosed(found ...persistence.Diagnosis) *diagnosed {
	d := &diagnosed{Memory: persistence.NewMemory()}
	d.report(found...)
	return d
}

func (d *diagnosed) set(f diagnose) { d.diagnose.Store(&f) }

func (d *diagnosed) report(found ...persistence.Diagnosis) {
	d.set(func(context.Context) ([]persistence.Diagnosis, error) { return found, nil })
}

func (d *diagnosed) Diagnose(ctx context.Context) ([]persistence.Diagnosis, error) {
	d.calls.Add(1)
	return (*d.diagnose.Load())(ctx)
}

func TestTheDoctorReportsTheDiagnosesOfStores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newDiagnosed(persistence.Diagnosis{Code: "replication", Problem: "one replica", Advice: "use three", LosesData: true})
		second := newDiagnosed(persistence.Diagnosis{Code: "paxos", Problem: "an old protocol", Advice: "use v2"})
		log := &logLines{}
		logger := zerolog.New(log)
		cfg := cluster.Config{Listen: "a:1", Advertise: "a:1", JoinLater: true}
		cfg.Remote.Transport = memnet.New().Node("a:1")
		cl, err := cluster.Open(testkit.New(t, actor.Config{Logger: &logger}), cfg)
		require.NoError(t, err)
		n, err := troupe.Attach(cl, troupe.Backend{Store: store}, troupe.Settings{}, func(n *troupe.Node) error {
			in := func(name string, journal persistence.Journal) error {
				return errOf(troupe.EventSourced(n, name, Accounts{}, troupe.EntityConfig[Account, Command]{Persistence: persistence.Config[Account]{Journal: journal}}))
			}
			return errors.Join(register(n), in("plain", nil), in("same", behindBreaker(n, store)), in("other", behindBreaker(n, second)))
		})
		require.NoError(t, err)
		require.NoError(t, errOf(management.Handler(cl, management.Config{})))
		require.NoError(t, cl.Join("a:1"))
		after := func(d time.Duration) []doctor.Finding {
			time.Sleep(d)
			return slices.DeleteFunc(doctor.Examine(cl), func(f doctor.Finding) bool { return !strings.HasPrefix(f.Rule, "store-") })
		}

		found := after(150 * time.Second)
		require.Len(t, found, 2)
		require.Equal(t, "the node's store: one replica: correct the database's settings: use three", found[0].String())
		require.Equal(t, `the journal of "other": an old protocol: correct the database's settings: use v2`, found[1].String())
		require.True(t, found[0].Critical && !found[1].Critical)
		require.NoError(t, n.Ready())
		require.EqualValues(t, 3, store.calls.Load(), "once a minute, whoever examines the node")

		store.set(func(ctx context.Context) ([]persistence.Diagnosis, error) { <-ctx.Done(); return nil, ctx.Err() })
		second.set(func(context.Context) ([]persistence.Diagnosis, error) { panic("a bug") })
		require.Equal(t, found, after(5*time.Minute), "a failure corrects no setting")
		require.Equal(t, 2, strings.Count(log.String(), "can't check the database's settings"))

		store.report()
		second.report()
		require.Empty(t, after(2*time.Minute))
		require.Equal(t, 1, strings.Count(log.String(), "one replica"))
		require.Equal(t, 1, strings.Count(log.String(), "an old protocol"))
	})
}

// measured is a store with fixed statistics. It panics if it has none.
type measured struct {
	*persistence.Memory
	stats *storekit.Stats
}

func (m measured) StoreStats() storekit.Stats { return *m.stats }

func TestTheMetricsHaveTheStatisticsOfEachStoreOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := measured{persistence.NewMemory(), &storekit.Stats{Database: "one", Retries: 3}}
		second := measured{persistence.NewMemory(), &storekit.Stats{Database: "two", Retries: 5}}
		cfg := cluster.Config{Listen: "a:1", Advertise: "a:1", JoinLater: true}
		cfg.Remote.Transport = memnet.New().Node("a:1")
		cl, err := cluster.Open(testkit.New(t), cfg)
		require.NoError(t, err)
		_, err = troupe.Attach(cl, troupe.Backend{Store: store}, troupe.Settings{}, func(n *troupe.Node) error {
			in := func(name string, journal persistence.Journal) error {
				return errOf(troupe.EventSourced(n, name, Accounts{}, troupe.EntityConfig[Account, Command]{Persistence: persistence.Config[Account]{Journal: journal}}))
			}
			return errors.Join(register(n), in("same", store), in("other", behindBreaker(n, second)), in("broken", measured{Memory: persistence.NewMemory()}))
		})
		require.NoError(t, err)
		all := management.Metrics(cl)
		retries := all[slices.IndexFunc(all, func(m management.Metric) bool { return m.Name == "store_retries_total" })]
		require.Equal(t, []management.Sample{
			{Value: 3, Labels: []string{"database", "one", "journal", ""}},
			{Value: 5, Labels: []string{"database", "two", "journal", "other"}},
		}, retries.Samples)
	})
}
