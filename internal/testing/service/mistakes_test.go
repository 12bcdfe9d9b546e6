package service_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func attach(t *testing.T, b troupe.Backend, s troupe.Settings, setup func(*troupe.Node) error) (*troupe.Node, error) {
	cfg := cluster.Config{Listen: "a:1", Advertise: "a:1", JoinLater: true}
	cfg.Remote.Transport = memnet.New().Node("a:1")
	cl, err := cluster.Open(testkit.New(t), cfg)
	require.NoError(t, err)
	return troupe.Attach(cl, b, s, setup)
}

func errOf[T any](_ T, err error) error { return err }

func TestMistakesInSetupAreExplained(t *testing.T) {
	type config = troupe.EntityConfig[Account, Command]
	accounts := func(c ...config) func(*troupe.Node) error {
		return func(n *troupe.Node) error { return errOf(troupe.EventSourced(n, "account", Accounts{}, c...)) }
	}
	locators := func(n *troupe.Node) (*troupe.Entities[Where], error) {
		if err := n.Register(namedWhere()); err != nil {
			return nil, err
		}
		return troupe.Sharded(n, "x", func(*troupe.Entity) actor.Receiver[Where] { return locator{} })
	}
	reminders := func(n *troupe.Node) error { return errOf(troupe.Reminders[reminder.Delivery](n, "x", nil)) }
	ignore := func(context.Context, []projection.Event) error { return nil }
	for want, setup := range map[string]func(*troupe.Node) error{
		"pass at most one":           accounts(config{}, config{}),
		`has the name "other"`:       accounts(config{Sharding: sharding.Config[Command]{Name: "other"}}),
		"gets its own ID and Epoch":  accounts(config{Persistence: persistence.Config[Account]{ID: "x"}}),
		"needs SnapshotEvery":        accounts(config{Persistence: persistence.Config[Account]{DeleteEvents: true}}),
		"no entities of that name":   reminders,
		"started already":            func(n *troupe.Node) error { return errors.Join(accounts()(n), accounts()(n)) },
		"call Reminders before":      func(n *troupe.Node) error { return errors.Join(errOf(locators(n)), reminders(n)) },
		"entities' type of messages": func(n *troupe.Node) error { return errors.Join(reminders(n), errOf(locators(n))) },
		"call Node.Register first":   func(n *troupe.Node) error { return errOf(troupe.Topic[Account](n, "news")) },
		"has no SQL database":        func(n *troupe.Node) error { return errOf(n.DB()) },
		"has a handler already":      func(n *troupe.Node) error { return errors.Join(n.Serve(n.Handler()), n.Serve(n.Handler())) },
		"takes no snapshots": func(n *troupe.Node) error {
			return errOf(troupe.DurableState(n, "x", balances{}, config{Persistence: persistence.Config[Account]{SnapshotEvery: 5}}))
		},
		"weren't started by EventSourced": func(n *troupe.Node) error {
			plain, err := locators(n)
			return errors.Join(err, errOf(troupe.Projection(n, "p", plain, ignore)))
		},
	} {
		t.Run(want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, err := attach(t, troupe.Backend{Store: persistence.NewMemory(), Reminders: &reminder.Memory{}, Offsets: &projection.Memory{}}, troupe.Settings{}, setup)
				require.ErrorContains(t, err, want)
			})
		})
	}
}

func TestANodeWithoutAStoreOnlySendsToPersistentEntities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := attach(t, troupe.Backend{}, troupe.Settings{}, setup)
		require.ErrorContains(t, err, "the node has no store")

		var s troupe.Settings
		s.Sharding.Role = "ledger"
		n, err := attach(t, troupe.Backend{}, s, setup)
		require.NoError(t, err)
		require.ErrorContains(t, errOf(troupe.Singleton(n, "late", newLocator)), "setup has returned")

		s.EntityTypes = map[string]sharding.Config[any]{"acount": {}}
		_, err = attach(t, troupe.Backend{}, s, setup)
		require.ErrorContains(t, err, "entityTypes.acount")
	})
}

// complaints records the errors of a test that is meant to fail.
type complaints struct {
	testing.TB
	all chan string
}

func (c complaints) Errorf(format string, args ...any) { c.all <- fmt.Sprintf(format, args...) }

func TestAMissingRegistrationFailsOnOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := complaints{t, make(chan string, 10)}
		var accounts *troupe.Entities[Command]
		troupetest.Start(c, func(n *troupe.Node) (err error) {
			accounts, err = troupe.EventSourced(n, "account", Accounts{})
			return errors.Join(err, n.Register(troupe.Named[Change]("bank.Change.v1"), troupe.Named[Changed]("bank.Changed.v1")))
		})
		_, _ = actor.Ask(t.Context(), accounts.Ref("ada"), Change{})
		synctest.Wait()
		require.Len(t, c.all, 1)
		require.Contains(t, <-c.all, "service_test.Account", "the type of the reply")
	})
}

func TestStatusesMapErrorsToHTTPCodesWithoutLeakingNodeAddresses(t *testing.T) {
	errGone := errors.New("gone")
	statuses := troupe.Statuses{errOverdrawn: http.StatusConflict, errGone: http.StatusGone, actor.ErrKilled: 7}
	for _, c := range []struct {
		err  error
		want int
	}{
		{nil, 200},
		{errOverdrawn, 409},
		{errors.Join(errGone, errOverdrawn, actor.ErrTimeout), 409},
		{&actor.DeadLetterError{Reason: actor.DropTooLarge}, 413},
		{&actor.DeadLetterError{Reason: actor.DropEncode}, 500},
		{&actor.DeadLetterError{Reason: actor.DropBufferFull}, 503},
		{actor.ErrTimeout, 503},
		{persistence.ErrInDoubt, 503},
		{&actor.DeadLetterError{Cause: persistence.ErrCorrupt}, 500},
		{errors.Join(saga.ErrCompensated, actor.ErrTimeout), 409},
		{errors.Join(saga.ErrParked, errOverdrawn), 500},
		{errors.Join(saga.ErrParked, saga.ErrCompensated), 500},
		{&net.OpError{Op: "dial", Err: errors.New("connection refused")}, 503},
		{driver.ErrBadConn, 503},
		{io.EOF, 500},
		{saga.ErrNotFound, 404},
		{persistence.ErrRepeated, 409},
		{errors.Join(persistence.ErrRepeated, &actor.DeadLetterError{Reason: actor.DropTooLarge}), 409},
		{actor.ErrKilled, 500},
		{errors.New("other"), 500},
	} {
		err := c.err
		if err != nil {
			err = fmt.Errorf("ask troupe://shop@10.0.0.1:2551: %w", err)
		}
		require.Equal(t, c.want, statuses.Of(err), "%v", err)
		w := httptest.NewRecorder()
		statuses.Respond(w, httptest.NewRequest("GET", "/", nil), 1, err)
		require.Equal(t, c.want, w.Code, "%v", err)
		require.NotContains(t, w.Body.String(), "10.0.0.1")
		require.Equal(t, c.want == 503, w.Header().Get("Retry-After") != "")
		require.Equal(t, errors.Is(err, persistence.ErrRepeated), w.Header().Get("Troupe-Outcome") == "done", "%v", err)
	}
}
