package popular_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/nodes"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// A box office sells numbered tickets.
type (
	Buy struct {
		actor.MessageOf[Buy]
		actor.Returns[int]
		Buyer int
	}
	Sold      struct{ Buyer int }
	boxOffice struct {
		persistence.Effects[int, Sold]
	}
)

func (b boxOffice) Decide(sold int, c Buy) persistence.Effect[int, Sold] {
	return persistence.Reply(b.Persist(Sold{c.Buyer}), c, sold+1)
}

func (boxOffice) Evolve(sold int, _ Sold) int { return sold + 1 }

var ticketTypes = []codec.Registration{troupe.Named[Buy]("bench.Buy"), troupe.Named[Sold]("bench.Sold")}

const buyers = 1000

// startBoxOffices starts an entity type with the given CommandsPerAppend. If proxyOnly is set, its
// entities run on another node.
func startBoxOffices(n *troupe.Node, commandsPerAppend int, proxyOnly bool) *troupe.Entities[Buy] {
	var cfg troupe.EntityConfig[int, Buy]
	cfg.Sharding.ProxyOnly, cfg.Persistence.CommandsPerAppend = proxyOnly, commandsPerAppend
	return troupe.Must(troupe.EventSourced(n, fmt.Sprint("office", commandsPerAppend), boxOffice{}, cfg))
}

// buyFrom returns a function that buys a ticket from a new entity, which it has already started.
func buyFrom(t testing.TB, offices *troupe.Entities[Buy], id string) func(buyer int) error {
	office := offices.Ref(id)
	buy := func(buyer int) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_, err := actor.Call(ctx, office, Buy{Buyer: buyer})
		return err
	}
	require.NoError(t, buy(0))
	return buy
}

// rush lets each buyer call buy again and again for the duration d. It returns the calls a second, and
// their p99 in milliseconds.
func rush(d time.Duration, buy func(buyer int) error) (compare.Figures, error) {
	var mu sync.Mutex
	var latencies []time.Duration
	end := time.Now().Add(d)
	took, err := compare.Each(buyers, buyers, func(buyer int) error {
		var own []time.Duration
		for began := time.Now(); began.Before(end); began = time.Now() {
			if err := buy(buyer); err != nil {
				return err
			}
			own = append(own, time.Since(began))
		}
		mu.Lock()
		defer mu.Unlock()
		latencies = append(latencies, own...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(latencies)
	p99 := latencies[len(latencies)*99/100]
	return compare.Figures{"rate": float64(len(latencies)) / took.Seconds(), "p99": p99.Seconds() * 1000}, nil
}

// BenchmarkCommands compares one entity on PostgreSQL, with and without CommandsPerAppend, with plain
// SQL. It prints the medians of five alternating runs, and ignores b.N.
func BenchmarkCommands(b *testing.B) {
	defer load.WatchBenchmark(b)()
	offices := map[string]*troupe.Entities[Buy]{}
	place := "local"
	nodes.Start(b, 2, func(n *troupe.Node) error {
		troupe.MustSucceed(n.Register(ticketTypes...))
		offices[place+", off"] = startBoxOffices(n, 0, place == "remote")
		offices[place+", 256"] = startBoxOffices(n, 256, place == "remote")
		place = "remote"
		return nil
	})
	pool, err := pgxpool.New(b.Context(), nodes.Postgres(b)+"&pool_max_conns=32")
	require.NoError(b, err)
	defer pool.Close()
	_, err = pool.Exec(b.Context(), `CREATE TABLE office (id int PRIMARY KEY, sold bigint, buyer int); INSERT INTO office VALUES (1, 0, 0);
		CREATE TABLE ticket (id bigserial PRIMARY KEY, buyer int)`)
	require.NoError(b, err)
	statements := map[string]string{
		"INSERT": "INSERT INTO ticket (buyer) VALUES ($1)",
		"UPDATE": "UPDATE office SET sold = sold + 1, buyer = $1 WHERE id = 1",
	}

	contenders, runs := []string{"local, off", "local, 256", "remote, off", "remote, 256", "INSERT", "UPDATE"}, 0
	samples, err := compare.InTurn(5, contenders, func(contender string) (compare.Figures, error) {
		buy := func(buyer int) error {
			_, err := pool.Exec(b.Context(), statements[contender], buyer)
			return err
		}
		if entities := offices[contender]; entities != nil {
			runs++
			buy = buyFrom(b, entities, strconv.Itoa(runs))
		}
		return rush(3*time.Second, buy)
	})
	require.NoError(b, err)
	for _, contender := range contenders {
		rate, spread := compare.Median(samples["rate"][contender])
		p99, _ := compare.Median(samples["p99"][contender])
		b.Logf("%-12s %6.0f commands/s ±%.0f %%, p99 %.0f ms", contender, rate, spread/2, p99)
	}
	b.ReportMetric(0, "ns/op")
}

// TestCommandRate measures the commands a second of one entity if commits take 3 ms. It is a test,
// because a benchmark function can't run in virtual time.
func TestCommandRate(t *testing.T) {
	for commandsPerAppend, atLeast := range map[int]float64{0: 300, 256: 60_000} {
		synctest.Test(t, func(t *testing.T) {
			var offices *troupe.Entities[Buy]
			nodes.StartVirtual(t, func(n *troupe.Node) error {
				troupe.MustSucceed(n.Register(ticketTypes...))
				offices = startBoxOffices(n, commandsPerAppend, false)
				return nil
			})
			figures, err := rush(300*time.Millisecond, buyFrom(t, offices, "1"))
			require.NoError(t, err)
			t.Logf("CommandsPerAppend %d: %.0f commands/s, p99 %.0f ms", commandsPerAppend, figures["rate"], figures["p99"])
			require.Greater(t, figures["rate"], atLeast)
		})
	}
}

// BenchmarkLoneCommand shows what CommandsPerAppend costs an entity that has only one caller. The
// journal is in memory, so that a database doesn't hide the difference.
func BenchmarkLoneCommand(b *testing.B) {
	for _, commandsPerAppend := range []int{0, 256} {
		b.Run(strconv.Itoa(commandsPerAppend), func(b *testing.B) {
			sys, err := system.New(actor.Config{}, zerolog.WarnLevel, ticketTypes...)
			require.NoError(b, err)
			b.Cleanup(func() { require.NoError(b, sys.Stop(context.Background())) })
			cfg := persistence.Config[int]{ID: "office/1", Journal: persistence.NewMemory(), CommandsPerAppend: commandsPerAppend}
			office, err := actor.SpawnTyped(sys, "office", func() actor.Receiver[Buy] { return persistence.New(boxOffice{}, cfg) })
			require.NoError(b, err)
			for b.Loop() {
				if _, err := actor.Call(context.Background(), office, Buy{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
