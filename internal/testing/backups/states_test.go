package backups_test

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

func TestAClosedAccountStaysClosed(t *testing.T) {
	inBank(t, 4, func(b *bank) {
		nodes := b.open(hosts(3)...)
		before := b.askAll(closeAccount)
		b.kill(b.anyOf(nodes))
		for id, got := range b.askAll(read) {
			if got.Opened == before[id].Opened {
				b.Failf("account %d is back with %v", id, got)
			}
		}
	})
}

func TestAnIdleEntityKeepsItsStateUnlessPassivateAfterIsSet(t *testing.T) {
	withAndWithoutHooks(t, 2, func(b *bank) {
		passivates := b.Seed()%2 == 0
		if passivates {
			b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.PassivateAfter = time.Minute }
		}
		b.kill(b.open(hosts(3)...)[1]) // without hooks, the states of its accounts now wait in the backup
		b.Run(4 * time.Minute)
		b.askAll(read)
		if passivates && len(b.reopened) < accounts || !passivates && len(b.reopened) > 0 {
			b.Failf("%d accounts have started cold", len(b.reopened))
		}
	})
}

func TestStatesThatWaitAfterAMoveCountTowardsEntitiesMax(t *testing.T) {
	withAndWithoutHooks(t, 2, func(b *bank) {
		const limit, rounds, each = 16, 6, 40
		b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.EntitiesMax = limit }
		nodes := b.open(host, host, web)[:2]
		var afterFirst int
		for round := range rounds {
			b.drain(nodes[round%2])
			for id := range each {
				b.mustAsk(accounts+round*each+id, request{Do: deposit})
			}
			nodes[round%2].Do(b.region(nodes[round%2]).Resume)
			b.Run(2 * time.Second)
			held := b.region(nodes[round%2]).Stats().HeldBytes
			if round == 0 {
				afterFirst = held
			} else if held > 2*afterFirst {
				b.Failf("the copies have grown from %d to %d bytes", afterFirst, held)
			}
		}
	})
}

func TestAFailingEntityDoesNotKeepTheOtherStatesOfItsShard(t *testing.T) {
	withAndWithoutHooks(t, 1, func(b *bank) {
		b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.Shards, cfg.PassivateAfter = 1, time.Minute }
		nodes := b.open(host, host, web)[:2]
		for _, n := range nodes { // the shard moves, and accounts without hooks don't start again
			b.drain(n)
			n.Do(b.region(n).Resume)
		}
		for range 6 {
			_, _ = b.askOnce(0, request{Do: crash})
			b.Run(30 * time.Second)
		}
		b.askAll(read)
		if len(b.reopened) != accounts-1 {
			b.Failf("%d accounts have started cold", len(b.reopened))
		}
	})
}

func TestAStopDoesNotWaitLongForHostsThatTakeNoShards(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		nodes := b.open(hosts(3)...)
		b.drain(nodes[0])
		b.drain(nodes[1])
		b.Until("the host has stopped", 30*time.Second, b.Stop(nodes[2]))
	})
}

func TestAPanicReturnsAnEntityToItsLastCopy(t *testing.T) {
	inBank(t, 2, func(b *bank) {
		b.open(hosts(3)...)
		if _, err := b.askOnce(1, request{Do: crash}); err == nil {
			b.Failf("the panic has had no effect")
		}
		if got := b.mustAsk(1, request{}); got != b.newest[1] || got.Balance != 1 {
			b.Failf("the account continues from %v", got)
		}
		b.requireNothingLost()
	})
}

func TestEarlyAnswersAreCopiedWithinTheInterval(t *testing.T) {
	inBank(t, 2, func(b *bank) {
		b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) {
			cfg.AnswerBeforeBackup, cfg.BackupEvery = true, 300*time.Millisecond
		}
		nodes := b.open(hosts(3)...)
		b.askAll(deposit)
		b.Run(600 * time.Millisecond)
		b.kill(b.anyOf(nodes))
		b.requireNothingLost()
	})
}

func TestLargeStatesSurviveACrashOnASlowLink(t *testing.T) {
	inBank(t, 2, func(b *bank) {
		slow := b.Swarm()
		slow.Rate = 1 << 20
		b.SetSwarm(slow)
		nodes := b.open(host, host, host, web)
		b.failed = 0
		for id := range 6 {
			b.mustAsk(id, request{Do: attach, Bytes: 1500 << 10})
		}
		if b.failed > 0 {
			b.Failf("%d requests have failed, although each copy takes only 1.5 s", b.failed)
		}
		b.kill(b.anyOf(nodes[:3]))
		b.requireNothingLost()
		for id := range 6 {
			if got := b.newest[id]; got.Bytes != 1500<<10 {
				b.Failf("account %d has %v", id, got)
			}
		}
	})
}

func TestAnAskFailsWhileNoHolderHasRoom(t *testing.T) {
	inBank(t, 2, func(b *bank) {
		small := b.Swarm()
		small.MemoryLimit = 4 << 20
		b.SetSwarm(small)
		nodes := b.open(hosts(3)...)
		if _, err := b.askOnce(1, request{Do: attach, Bytes: 3500 << 10}); err == nil || !strings.Contains(err.Error(), "enough free memory") {
			b.Failf("the answer is %v", err)
		}
		b.mustAsk(1, request{Do: attach, Bytes: 10})
		b.settle()
		b.kill(b.anyOf(nodes))
		b.requireNothingLost()
	})
}
