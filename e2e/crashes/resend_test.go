// The test sends real processes a request whose handler calls os.Exit, and counts how many of them die.
package crashes_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/e2e/internal/account"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(m, func() { log.Fatal(runHost(os.Args[1])) }) }

// export is a read-only request, so it is sent again when its host fails.
type export struct {
	actor.Returns[struct{}]
	Exits bool
}

func (export) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: true} }

const (
	hostRole  = "host"
	lastWords = "the export ends this process"
)

type exporter struct{}

func (exporter) Receive(ctx *actor.Context, m export) {
	if m.Exits {
		fmt.Println(lastWords)
		os.Exit(3)
	}
	actor.Reply(ctx, m, struct{}{})
}

// openNode starts a node on a real socket, and returns the refs of its exporters by kind.
func openNode(log *slog.Logger, roles ...string) (*troupe.Node, map[string]actor.Ref[export], error) {
	cl, err := account.Open(cluster.Config{Roles: roles, JoinLater: true, ProofOfDeath: true}, log)
	if err != nil {
		return nil, nil, err
	}
	refs := map[string]actor.Ref[export]{}
	n, err := troupe.Attach(cl, troupe.Backend{}, troupe.Settings{}, func(n *troupe.Node) error {
		registered := n.Register(troupe.Named[export]("test.Export.v1"))
		reports, err := troupe.Sharded(n, "report", func(*troupe.Entity) actor.Receiver[export] { return exporter{} }, sharding.Config[export]{Role: hostRole})
		if err = errors.Join(registered, err); err != nil {
			return err
		}
		refs["entity"] = reports.Ref("1")
		refs["singleton"], err = troupe.Singleton(n, "archive", func() actor.Receiver[export] { return exporter{} }, singleton.Config[export]{Role: hostRole})
		return err
	})
	return n, refs, err
}

// runHost is the program of a host's process.
func runHost(seed string) error {
	n, _, err := openNode(slog.Default(), hostRole)
	if err != nil {
		return err
	}
	n.Cluster().Up().Notify(func() { fmt.Println("up") })
	if err := n.Cluster().JoinSeeds(seed); err != nil {
		return err
	}
	<-n.Cluster().Done()
	return n.Cluster().Err()
}

func TestARequestThatExitsItsHostCostsTwoProcesses(t *testing.T) {
	for _, kind := range []string{"entity", "singleton"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			kit := multinode.New(t, multinode.Config{})
			front, refs, err := openNode(testkit.Slog(t))
			require.NoError(t, err)
			defer func() { require.NoError(t, front.Stop(context.Background())) }()
			seed := front.Cluster().Self().Addr
			require.NoError(t, front.Cluster().JoinSeeds(seed))
			var hosts []*multinode.Process
			for i := range 4 {
				hosts = append(hosts, kit.Start(fmt.Sprint("host", i), multinode.Self(seed)))
			}
			for _, host := range hosts {
				host.Line("^up$")
			}

			ctx := actor.WithAskTimeout(t.Context(), 3*time.Minute)
			_, err = actor.Ask(ctx, refs[kind], export{Exits: true})
			require.ErrorContains(t, err, "may have caused both crashes")
			require.False(t, troupe.NotDone(err))

			// A further copy of the export would reach the third host before this request does.
			_, err = actor.Ask(ctx, refs[kind], export{})
			require.NoError(t, err)
			exited := 0
			for _, host := range hosts {
				exited += strings.Count(host.Output(), lastWords)
			}
			require.Equal(t, 2, exited)
		})
	}
}
