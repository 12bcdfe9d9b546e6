package savina

import "github.com/troupe-go/troupe/actor"

// This file holds the workloads in which an actor must wait for a reply before it can continue its
// work. Requests.java has the same programs for Pekko.

// The workload logistic-map sends 10 actors n orders each to compute the next term of a series. An
// actor needs its helper's answer for every term, and counts the orders that arrive while it waits.
// The result covers both the number of terms and the last term of each series.

const seriesCount = 10

type (
	advance struct{ message }
	// compute asks a helper for the term that follows x.
	compute struct {
		message
		x    float64
		from ref
	}
	// computed is the helper's reply, with the next term.
	computed struct {
		message
		x float64
	}
)

// seriesStart returns the growth rate and the first term of series number i.
func seriesStart(i int) (rate, x float64) { return 3.46 + float64(i)/400, float64(i+1) / 400 }

// nextTerm applies the logistic map. The conversion keeps the compiler from fusing this operation
// with a later one, which would round differently in the actors and in the check of their result.
func nextTerm(rate, x float64) float64 { return float64(rate * x * (1 - x)) }

func wantLogisticMap(n int) (sum int) {
	for i := range seriesCount {
		rate, x := seriesStart(i)
		for range n {
			x = nextTerm(rate, x)
		}
		sum += n + int(x*1e9)
	}
	return sum
}

func logisticMap(ctx *actor.Context, n int) int {
	all := make([]ref, seriesCount)
	for i := range all {
		rate, x := seriesStart(i)
		all[i] = spawn(ctx, &series{helper: spawn(ctx, &computer{rate: rate}), x: x})
	}
	for range n {
		for _, s := range all {
			actor.Tell(ctx, s, advance{})
		}
	}
	for _, s := range all {
		actor.Tell(ctx, s, finish{})
	}
	return len(all)
}

// series holds the latest term of one series. It has at most one open request to its helper.
type series struct {
	helper ref
	x      float64
	orders int  // number of terms that have been ordered
	terms  int  // number of terms that have been computed
	busy   bool // set while a request to the helper is open
	ending bool // set once the last order has arrived
}

func (s *series) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case advance:
		s.orders++
	case finish:
		s.ending = true
	case computed:
		s.x, s.busy = m.x, false
		s.terms++
	}
	switch {
	case s.busy: // The next term depends on the helper's answer.
	case s.terms < s.orders:
		s.busy = true
		actor.Tell(ctx, s.helper, compute{x: s.x, from: self(ctx)})
	case s.ending:
		report(ctx, s.terms+int(s.x*1e9))
	}
}

// computer is the helper of one series. It applies the logistic map with its growth rate.
type computer struct{ rate float64 }

func (c *computer) Receive(ctx *actor.Context, msg Message) {
	m := msg.(compute)
	actor.Tell(ctx, m.from, computed{x: nextTerm(c.rate, m.x)})
}

// The workload banking lets a teller order n transfers among 1,000 accounts. An account stashes all
// other messages until the recipient has confirmed its transfer, and each stashing counts as a
// retry. Money only moves to accounts with higher numbers, so two accounts never wait for each
// other.

const accounts = 1000

type (
	// transfer orders an account to pay an amount to another account.
	transfer struct {
		message
		amount int
		to     ref
	}
	// credit adds an amount to an account, which confirms that to the payer.
	credit struct {
		message
		amount int
		from   ref
	}
	confirmed struct{ message }
)

// randomTransfer draws the next transfer. The payer is among the first 80 % of the accounts, and
// the recipient has a higher number.
func randomTransfer(r *random) (from, to, amount int) {
	from = r.below(accounts * 8 / 10)
	to = from + 1 + r.below(accounts-from-1)
	return from, to, 1 + r.below(1000)
}

// wantBanking returns the sum of all final balances, each multiplied by its account's number.
// Without those weights, the sum would be 0 even if transfers were lost.
func wantBanking(n int) (sum int) {
	r := seeded(1)
	for range n {
		from, to, amount := randomTransfer(&r)
		sum += (to - from) * amount
	}
	return sum
}

func banking(ctx *actor.Context, n int) int {
	all := make([]ref, accounts)
	t := spawn(ctx, &teller{accounts: all, open: n})
	for i := range all {
		all[i] = spawn(ctx, &account{number: i, teller: t})
	}
	actor.Tell(ctx, t, start{})
	return len(all)
}

// teller orders all transfers at once, and tells the accounts to finish when all are confirmed.
type teller struct {
	accounts []ref // shared; filled before the first message is sent, and then only read
	open     int   // number of transfers that have not been confirmed yet
}

func (t *teller) Receive(ctx *actor.Context, msg Message) {
	switch msg.(type) {
	case start:
		r := seeded(1)
		for range t.open {
			from, to, amount := randomTransfer(&r)
			actor.Tell(ctx, t.accounts[from], transfer{amount: amount, to: t.accounts[to]})
		}
	case confirmed:
		t.open--
		if t.open == 0 {
			for _, a := range t.accounts {
				actor.Tell(ctx, a, finish{})
			}
		}
	}
}

// account holds a balance, and makes one transfer at a time.
type account struct {
	teller                   ref
	number, balance, stashed int
	waiting                  bool // set until the recipient has confirmed the current transfer
}

func (a *account) Receive(ctx *actor.Context, msg Message) {
	if _, awaited := msg.(confirmed); a.waiting && !awaited {
		a.stashed++
		if err := ctx.Stash(); err != nil {
			ctx.Fail(err)
		}
		return
	}
	switch m := msg.(type) {
	case transfer:
		a.balance -= m.amount
		a.waiting = true
		actor.Tell(ctx, m.to, credit{amount: m.amount, from: self(ctx)})
	case confirmed:
		a.waiting = false
		actor.Tell(ctx, a.teller, msg)
		ctx.UnstashAll()
	case credit:
		a.balance += m.amount
		actor.Tell(ctx, m.from, confirmed{})
	case finish:
		actor.Tell(ctx, parent(ctx), result{value: a.number * a.balance, retries: a.stashed})
	}
}
