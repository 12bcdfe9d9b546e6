package courier_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Accounts of two types transfer money with durable messages alone, during the faults of the simulator. Receivers refuse by their
// current state, events are deleted early, intermediaries delete themselves, one receiver is stuck, and an operator rejects some of its
// messages. Every transfer must be credited or refunded exactly once, and in order. In most seeds, the transfers and credits of a burst
// share appends.
func TestTransfersKeepTheSumOfMoney(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 8, func(w *simtest.World) {
		const chaos = 45 * time.Second
		b := &bank{w: w, broken: true, accounts: map[*troupe.Node]map[string]*troupe.Entities[accountCommand]{}}
		b.commandsPerAppend, b.shared = appends.DrawSetting(w.Rand("commands per append")), map[string]int{}
		w.OnAppend(b.countShared)
		var cfg troupetest.Config
		cfg.Settings.Sharding.Shards = 4
		b.service = troupetest.Simulate(w, b.setup, cfg)
		nodes := b.service.Fleet(3)
		w.Until("all nodes are up", time.Minute, w.AllUp(nodes...))

		swarm := simtest.DrawSwarm(w.Rand("swarm")).WithFailover(w.Rand("failover"))
		swarm.CutAtChange = swarm.Partition
		w.SetSwarm(swarm)
		done := w.Load(simtest.Load{Rate: 6, For: chaos}, b.operate)
		burstsDone := w.Load(simtest.Load{Rate: 0.5, For: chaos}, b.randomBurst)
		w.Chaos(chaos)
		w.Until("the clients have finished", time.Minute, done)
		w.Until("the bursts have finished", time.Minute, burstsDone)
		w.Until("all nodes are up again", 3*time.Minute, w.AllUp(nodes...))
		b.requireSharing()

		b.settle("the transfers to healthy accounts", func(to outbox.Address) bool { return to != stuckAccount })
		b.broken = false
		b.settle("all transfers", func(outbox.Address) bool { return true })
		b.audit()
		w.StaysBusy() // the couriers poll
	})
}

type (
	accountCommand interface{ isAccountCommand() }
	// transfer moves money, through an intermediary if Via is set.
	transfer struct {
		actor.Returns[receipt]
		To, Via outbox.Address
		Cents   int
	}
	// receipt answers a transfer. Seq is the payer's sequence number after it.
	receipt struct {
		Payment payment
		Seq     uint64
	}
	// payment describes a transfer. Number counts the transfers of its payer.
	payment struct {
		From, To outbox.Address
		Number   int
		Cents    int
		Direct   bool
	}
	credit struct{ Payment payment }
	refund struct {
		persistence.Refusal
		Payment payment
	}
	getAccount struct{ actor.Returns[account] }

	// account is both the state and the event.
	account struct {
		Cents                    int
		Paid, Credited, Refunded []payment
		Rejected                 int
	}
)

func (transfer) isAccountCommand()   {}
func (credit) isAccountCommand()     {}
func (refund) isAccountCommand()     {}
func (getAccount) isAccountCommand() {}

var (
	payers       = []outbox.Address{{Type: "checking", ID: "ada"}, {Type: "checking", ID: "bob"}, {Type: "savings", ID: "eve"}, {Type: "savings", ID: "joe"}}
	stuckAccount = outbox.Address{Type: "checking", ID: "stuck"}
	payees       = append(slices.Clone(payers), stuckAccount)
)

// accountBehaviour is the behaviour of one account.
type accountBehaviour struct {
	persistence.Effects[account, account]
	self outbox.Address
	bank *bank
}

func message(to outbox.Address, command accountCommand) persistence.Message {
	return persistence.Outbox[accountCommand]{Type: to.Type}.To(to.ID, command)
}

func (accountBehaviour) Evolve(_, next account) account { return next }

func (b accountBehaviour) Decide(a account, command accountCommand) persistence.Effect[account, account] {
	isIntermediary := strings.HasPrefix(b.self.ID, "via")
	switch c := command.(type) {
	case transfer:
		p := payment{From: b.self, To: c.To, Number: len(a.Paid), Cents: c.Cents, Direct: c.Via.ID == ""}
		a.Cents, a.Paid = a.Cents-p.Cents, append(slices.Clip(a.Paid), p)
		first := c.Via
		if p.Direct {
			first = c.To
		}
		effect := b.Persist(a).Send(message(first, credit{p}).IfRefused(refund{Payment: p}))
		return persistence.ReplyAt(effect, c, func(_ account, at persistence.Position) receipt { return receipt{p, at.Seq} })
	case credit:
		switch {
		case isIntermediary:
			return b.Delete().Send(message(c.Payment.To, c).IfRefused(refund{Payment: c.Payment}))
		case b.self == stuckAccount && b.bank.broken && c.Payment.Cents%2 == 0:
			return b.Stash()
		case (a.Cents+c.Payment.Cents)%4 == 0: // depends on the balance, so a repeated decision would often differ
			return b.Refuse(errors.New("declined"))
		}
		a.Cents, a.Credited = a.Cents+c.Payment.Cents, append(slices.Clip(a.Credited), c.Payment)
		return b.Persist(a)
	case refund:
		if isIntermediary {
			return b.None().Send(message(c.Payment.From, c))
		}
		a.Cents, a.Refunded = a.Cents+c.Payment.Cents, append(slices.Clip(a.Refunded), c.Payment)
		if c.Reason == persistence.ErrRejected.Error() {
			a.Rejected++
		}
		return b.Persist(a)
	}
	return persistence.Reply(b.None(), command.(getAccount), a)
}

// bank is the service in one world.
type bank struct {
	w        *simtest.World
	service  *troupetest.Simulation
	accounts map[*troupe.Node]map[string]*troupe.Entities[accountCommand]
	broken   bool
	answered []payment

	commandsPerAppend int
	// shared counts the commands that were added to the append of an earlier one, by [sharingCase].
	shared map[string]int
}

func (b *bank) setup(n *troupe.Node) error {
	errs := []error{n.Register(troupe.Named[transfer]("bank.Transfer.v1"), troupe.Named[credit]("bank.Credit.v1"),
		troupe.Named[refund]("bank.Refund.v1"), troupe.Named[getAccount]("bank.Get.v1"), troupe.Named[account]("bank.Account.v1"),
		troupe.Named[receipt]("bank.Receipt.v1"))}
	behaviour := func(kind string) func(*troupe.Entity) accountBehaviour {
		return func(e *troupe.Entity) accountBehaviour {
			return accountBehaviour{self: outbox.Address{Type: kind, ID: e.ID()}, bank: b}
		}
	}
	var cfg troupe.EntityConfig[account, accountCommand]
	cfg.Persistence = persistence.Config[account]{SnapshotEvery: 4, SnapshotsKept: 1, DeleteEvents: true, CommandsPerAppend: b.commandsPerAppend}
	checking, err := troupe.EventSourcedFunc[account, accountCommand, account](n, "checking", behaviour("checking"), cfg)
	errs = append(errs, err)
	cfg.Persistence = persistence.Config[account]{CommandsPerAppend: b.commandsPerAppend}
	savings, err := troupe.DurableStateFunc[account, accountCommand](n, "savings", behaviour("savings"), cfg)
	errs = append(errs, err)
	b.accounts[n] = map[string]*troupe.Entities[accountCommand]{"checking": checking, "savings": savings}
	for _, from := range []string{"checking", "savings"} {
		for _, to := range []string{"checking", "savings"} {
			_, err := troupe.Outbox[accountCommand](n, from, to)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// call runs f on some node, as a request of a client.
func call[R any](b *bank, c *simtest.Client, f func(context.Context, *troupe.Node) (R, error)) (R, error) {
	return simtest.Call(c, "", func(ctx context.Context, node *simtest.Node, _ string) (none R, _ error) {
		if n := b.service.Node(node); n != nil {
			return f(ctx, n)
		}
		return none, simtest.ErrRefused
	})
}

// operate performs one client operation: it transfers money, or rejects the first stuck message.
func (b *bank) operate(c *simtest.Client) {
	r := c.Rand()
	from, t := payers[r.IntN(len(payers))], transfer{To: payees[r.IntN(len(payees))], Cents: 1 + r.IntN(100)}
	if r.IntN(4) == 0 {
		t.Via = outbox.Address{Type: payers[r.IntN(len(payers))].Type, ID: fmt.Sprint("via", r.IntN(3))}
	}
	if r.IntN(30) == 0 {
		senders := r.IntN(2)
		_, _ = call(b, c, func(ctx context.Context, n *troupe.Node) (bool, error) {
			return true, rejectFirst(ctx, courier.Outboxes(n.System())[senders])
		})
		return
	}
	_, _ = call(b, c, func(ctx context.Context, n *troupe.Node) (bool, error) { return true, b.pay(ctx, n, from, t) })
}

// pay asks for a transfer, and checks that it is stored when its answer arrives.
func (b *bank) pay(ctx context.Context, n *troupe.Node, from outbox.Address, t transfer) error {
	r, err := actor.Ask(ctx, b.accounts[n][from.Type].Ref(from.ID), t)
	if err != nil {
		return err
	}
	stored, err := b.w.Stored().HighestSeq(context.Background(), from.String())
	require.NoError(b.w.T(), err)
	require.GreaterOrEqual(b.w.T(), stored, r.Seq, "%v is answered before it is stored", r.Payment)
	b.answered = append(b.answered, r.Payment)
	return nil
}

func rejectFirst(ctx context.Context, o *courier.Outbox) error {
	messages, err := o.Messages(ctx, stuckAccount)
	if err != nil || len(messages) == 0 {
		return err
	}
	return o.Reject(ctx, stuckAccount, messages[0].Offset)
}

func (b *bank) read() (all []account) {
	c := b.w.Client()
	c.Attempts, c.Timeout = 30, 10*time.Second
	for _, address := range payees {
		a, err := call(b, c, func(ctx context.Context, n *troupe.Node) (account, error) {
			return actor.Ask(ctx, b.accounts[n][address.Type].Ref(address.ID), getAccount{})
		})
		require.NoError(b.w.T(), err)
		all = append(all, a)
	}
	return all
}

// outcomes counts how often each payment was credited or refunded.
func outcomes(all []account) map[payment]int {
	counts := map[payment]int{}
	for _, a := range all {
		for _, p := range a.Paid {
			counts[p] += 0
		}
		for _, p := range slices.Concat(a.Credited, a.Refunded) {
			counts[p]++
		}
	}
	return counts
}

// settle waits until the payments to the selected accounts have an outcome.
func (b *bank) settle(what string, selected func(to outbox.Address) bool) {
	var open map[payment]int
	for range 40 {
		b.w.Run(5 * time.Second) // let late requests and writes arrive
		open = outcomes(b.read())
		maps.DeleteFunc(open, func(p payment, count int) bool { return count > 0 || !selected(p.To) })
		if len(open) == 0 {
			return
		}
	}
	b.w.Failf("%s aren't settled: %v", what, open)
}

func (b *bank) audit() {
	b.w.Run(35 * time.Second) // long enough for any duplicate to arrive
	all := b.read()
	var sum, refunded, rejected int
	unanswered := outcomes(all)
	for _, p := range b.answered {
		_, paid := unanswered[p]
		require.True(b.w.T(), paid, "the answered transfer %v is lost, or two transfers have received that answer", p)
		delete(unanswered, p)
	}
	for _, a := range all {
		sum, refunded, rejected = sum+a.Cents, refunded+len(a.Refunded), rejected+a.Rejected
		last := map[outbox.Address]int{}
		for _, p := range slices.DeleteFunc(slices.Clone(a.Credited), func(p payment) bool { return !p.Direct }) {
			require.GreaterOrEqual(b.w.T(), p.Number, last[p.From], "%v is out of order", p)
			last[p.From] = p.Number
		}
	}
	wrong := outcomes(all)
	maps.DeleteFunc(wrong, func(_ payment, count int) bool { return count == 1 })
	require.Empty(b.w.T(), wrong, "payments without exactly one outcome")
	require.Zero(b.w.T(), sum)
	for _, refuser := range payees {
		b.requireKeysDeleted(refuser)
	}
	parked, _ := b.w.Stored().HighestSeq(context.Background(), outbox.ParkedID("checking", stuckAccount))
	b.w.Sometimes("a message is parked", int(parked))
	b.w.Sometimes("a payment is refunded", refunded)
	b.w.Sometimes("an operator rejects a payment", rejected)
}

// requireKeysDeleted checks that no returned message in the history of an entity can still be decrypted.
func (b *bank) requireKeysDeleted(refuser outbox.Address) {
	ctx, journal := context.Background(), b.w.Stored()
	for e, err := range journal.Replay(ctx, refuser.String(), 1, persistence.SeqMax) {
		require.NoError(b.w.T(), err)
		m, err := outbox.DecodeMessage(e.Payload)
		if err != nil || !slices.Contains(e.Tags, outbox.Tag) || m.Purpose != outbox.Returned {
			continue
		}
		content, encrypted := m.Encrypted()
		require.True(b.w.T(), encrypted, "event %d of %v", e.Seq, refuser)
		for range journal.Replay(ctx, outbox.KeysID(refuser), 1, content.KeySeq) {
			b.w.Failf("the key for event %d of %v isn't deleted", e.Seq, refuser)
		}
	}
}
