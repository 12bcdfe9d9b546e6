package backups_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const accounts = 16

// action is what a request makes an account do before it answers.
type action uint8

const (
	read         action = iota
	deposit             // increases the balance
	depositLater        // does so after a short call, and answers with a Responder
	stayBusy            // begins a long call, so that the account lingers if its shard moves
	closeAccount        // passivates the account
	crash               // panics in the middle of a change
	attach              // replaces the attachment by Bytes random bytes, and increases the balance
)

type request struct {
	actor.Returns[statement]
	Do    action
	Bytes int
}

// statement is an account's answer. Opened is larger for each cold start.
type statement struct {
	Opened, Balance, Bytes int
	LedgerSum              uint32
}

type accountState struct {
	Opened, Balance int
	Attachment      []byte
	Ledger          ledger
}

type account struct {
	bank  *bank
	state accountState
}

func (a *account) WarmState() handoff.State { return handoff.Of(&a.state) }

func (a *account) PreStart(*actor.Context) error {
	if a.state.Opened == 0 {
		a.bank.openings++
		a.state.Opened = a.bank.openings
		a.state.Ledger = a.bank.ledgers.open()
	}
	if !a.state.Ledger.isIntact() {
		a.bank.Failf("an account starts with a damaged ledger, after %v", a.statement())
	}
	return nil
}

func (a *account) statement() statement {
	return statement{a.state.Opened, a.state.Balance, len(a.state.Attachment), a.state.Ledger.Sum}
}

func (a *account) deposit() {
	a.state.Balance++
	a.bank.ledgers.edit(&a.state.Ledger)
}

func (a *account) Receive(ctx *actor.Context, r request) {
	switch r.Do {
	case deposit:
		a.deposit()
	case depositLater:
		responder := actor.ReplyLater(ctx, r)
		call(ctx, 5*time.Millisecond, func() {
			a.deposit()
			responder.Reply(a.statement())
		})
		return
	case stayBusy:
		call(ctx, 15*time.Second, func() {})
	case closeAccount:
		sharding.Passivate(ctx)
	case crash:
		a.state.Balance += 1000
		panic("the account is half changed")
	case attach:
		a.state.Balance++
		a.state.Attachment = make([]byte, r.Bytes)
		random := a.bank.Rand(fmt.Sprint("attachment", a.state.Balance))
		for i := range a.state.Attachment {
			a.state.Attachment[i] = byte(random.Uint32())
		}
	}
	actor.Reply(ctx, r, a.statement())
}

// call stands for a call to another service that takes d.
func call(ctx *actor.Context, d time.Duration, then func()) {
	sys := ctx.System()
	actor.Go(ctx, func(c context.Context) (any, error) {
		var over actor.Latch
		defer sys.Clock().AfterFunc(d, func() { over.Open() }).Stop()
		return nil, sys.Wait(c, &over)
	}, func(any, error) { then() })
}

// bank is a simulated cluster with accounts, and a record of their answers.
type bank struct {
	*simtest.World
	// configure changes the config of the processes that start from now on.
	configure func(n *simtest.Node, cfg *sharding.Config[request])
	// wrap replaces the actor of each account, unless it is nil.
	wrap    func(id string, a *account) actor.Receiver[request]
	regions map[*cluster.Cluster]*sharding.Sharding[request]
	// founders is the number of nodes that form the cluster. All are seeds, because a node whose seeds have
	// all left would start a second cluster, with accounts of its own.
	founders int
	openings int
	ledgers  ledgers
	newest   map[int]statement // the newest answer of each account
	deposits map[string]bool   // the answers to deposits, none of which may be given twice
	sums     map[string]uint32 // the ledger's checksum in each answer, keyed like deposits
	reopened []string          // describes each answer that has come from a cold start
	failed   int
	slowest  time.Duration // the longest wait for an answer
}

func inBank(t *testing.T, seeds int, script func(b *bank)) {
	simtest.Run(t, seeds, func(w *simtest.World) {
		w.StaysBusy()
		drawn, calm := simtest.DrawSwarm(w.Rand("latencies")), w.Swarm()
		calm.LatencyBase, calm.LatencyTail, calm.TurnMax = drawn.LatencyBase, drawn.LatencyTail, drawn.TurnMax
		w.SetSwarm(calm)
		script(&bank{
			World: w, configure: func(*simtest.Node, *sharding.Config[request]) {},
			regions: map[*cluster.Cluster]*sharding.Sharding[request]{}, newest: map[int]statement{}, deposits: map[string]bool{},
			sums: map[string]uint32{},
		})
	})
}

func withoutBackups(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.Backups = 0 }

// The roles of the nodes.
const (
	host = "host"
	web  = "web"  // only sends requests
	idle = "idle" // has the role host too, but never starts the type
)

func (b *bank) add(role string, options ...func(*simtest.Clustered)) *simtest.Node {
	roles, name := []string{role}, fmt.Sprint("n", len(b.Nodes()))
	if role == idle {
		roles = append(roles, host)
	}
	var seeds []string
	for i := range max(3, b.founders, len(b.Nodes())+1) {
		seeds = append(seeds, fmt.Sprint("n", i))
	}
	node := simtest.Clustered{Seeds: seeds, Roles: roles, Open: func(n *simtest.Node, cl *cluster.Cluster) error {
		if role != idle {
			b.startAccounts(n, cl)
		}
		return nil
	}}
	for _, option := range options {
		option(&node)
	}
	return b.Node(name, node)
}

func (b *bank) startAccounts(n *simtest.Node, cl *cluster.Cluster) {
	cfg := sharding.Config[request]{
		Name: "account", Role: host, Shards: 8, Backups: 1,
		New: func(e *sharding.Entity) actor.Receiver[request] {
			if b.wrap != nil {
				return b.wrap(e.ID(), &account{bank: b})
			}
			return &account{bank: b}
		},
	}
	b.configure(n, &cfg)
	r := cl.System().Registry()
	err := errors.Join(codec.Register[request](r, "request"), codec.Register[statement](r, "statement"), codec.Register[accountState](r, "state"))
	if err == nil {
		b.regions[cl], err = sharding.Start(cl, cfg)
	}
	if err != nil {
		b.Failf("start the accounts: %v", err)
	}
}

// open forms a cluster with nodes of the given roles, and makes a deposit into every account.
func (b *bank) open(roles ...string) []*simtest.Node {
	b.founders = len(roles)
	for _, role := range roles {
		b.add(role)
	}
	b.settle()
	b.askAll(deposit)
	return slices.Clone(b.Nodes())
}

func hosts(n int) []string { return slices.Repeat([]string{host}, n) }

func (b *bank) alive() []*simtest.Node {
	return slices.DeleteFunc(slices.Clone(b.Nodes()), func(n *simtest.Node) bool { return !n.Alive() })
}

// askers returns the running nodes that can send requests.
func (b *bank) askers() []*simtest.Node {
	return slices.DeleteFunc(b.alive(), func(n *simtest.Node) bool { return b.region(n) == nil })
}

func (b *bank) region(n *simtest.Node) *sharding.Sharding[request] { return b.regions[n.Cluster()] }

// settle waits until all running nodes are Up, and new copies have been made.
func (b *bank) settle() {
	b.Until("all running nodes are Up", 3*time.Minute, func() string { return b.AllUp(b.alive()...)() })
	b.Run(4 * time.Second)
}

// kill ends the process of n, or its whole machine, which takes longer to notice.
func (b *bank) kill(n *simtest.Node) {
	if b.Seed()%2 == 0 {
		b.Crash(n)
	} else {
		b.PowerOff(n)
	}
}

func (b *bank) stop(n *simtest.Node) { b.Until("the node has stopped", 2*time.Minute, b.Stop(n)) }

func (b *bank) anyOf(nodes []*simtest.Node) *simtest.Node {
	return nodes[b.Rand(fmt.Sprint("node", b.Elapsed())).IntN(len(nodes))]
}

func (b *bank) runUpTo(d time.Duration) {
	b.Run(time.Duration(b.Rand(fmt.Sprint("pause", b.Elapsed())).Int64N(int64(d))))
}

func (b *bank) drain(n *simtest.Node) {
	n.Do(func() {
		if err := b.region(n).Drain(context.Background()); err != nil {
			b.Failf("drain %v: %v", n, err)
		}
	})
}

// ask fails the test if the answer is behind one that was known before the call.
func (b *bank) ask(c *simtest.Client, id int, r request) (statement, error) {
	return simtest.Call(c, r, func(ctx context.Context, n *simtest.Node, r request) (statement, error) {
		if b.region(n) == nil {
			return statement{}, errors.New("the node has no accounts")
		}
		before, began := b.newest[id], b.Elapsed()
		got, err := actor.Ask(ctx, b.region(n).Ref(strconv.Itoa(id)), r)
		if err != nil {
			b.failed++
			return got, err
		}
		b.slowest = max(b.slowest, b.Elapsed()-began)
		key, isDeposit := fmt.Sprint(id, got.Opened, got.Balance), r.Do == deposit || r.Do == depositLater
		if isBehind(got, before) || isDeposit && b.deposits[key] {
			b.Failf("account %d has gone back: it answers %v after %v", id, got, before)
		}
		if sum, known := b.sums[key]; known && sum != got.LedgerSum {
			b.Failf("account %d answers %v, but had another ledger at that balance", id, got)
		}
		b.sums[key] = got.LedgerSum
		if before.Opened != 0 && got.Opened > before.Opened {
			b.reopened = append(b.reopened, fmt.Sprintf("account %d answers %v after %v", id, got, before))
		}
		b.deposits[key] = b.deposits[key] || isDeposit
		if isBehind(b.newest[id], got) {
			b.newest[id] = got
		}
		return got, nil
	})
}

func isBehind(a, b statement) bool {
	return a.Opened < b.Opened || a.Opened == b.Opened && a.Balance < b.Balance
}

func (b *bank) askOnce(id int, r request) (statement, error) {
	c := b.Client()
	c.Attempts, c.Nodes = 1, b.askers()
	return b.ask(c, id, r)
}

func (b *bank) mustAsk(id int, r request) statement {
	c := b.Client()
	c.Attempts, c.Nodes = 30, b.askers()
	got, err := b.ask(c, id, r)
	if err != nil {
		b.Failf("account %d doesn't answer: %v", id, err)
	}
	return got
}

func (b *bank) askAll(do action) (answers []statement) {
	for id := range accounts {
		answers = append(answers, b.mustAsk(id, request{Do: do}))
	}
	return answers
}

// during calls events while random accounts are asked for d, through the given nodes or through all.
func (b *bank) during(d time.Duration, events func(), through ...*simtest.Node) {
	done := b.Load(simtest.Load{Rate: 50, For: d, Clients: 400}, func(c *simtest.Client) {
		c.Attempts, c.Nodes = 1, through
		_, _ = b.ask(c, c.Rand().IntN(accounts), request{Do: []action{read, deposit, deposit, depositLater}[c.Rand().IntN(4)]})
	})
	events()
	b.Until("the load has ended", 5*time.Minute, done)
}

func (b *bank) requireNothingLost() {
	b.askAll(read)
	if len(b.reopened) > 0 {
		b.Failf("%d answers come from cold starts: %s", len(b.reopened), b.reopened[0])
	}
}
