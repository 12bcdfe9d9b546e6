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
	inBank(t, 2, func(b *bank) {
		passivates := b.Seed()%2 == 0
		if passivates {
			b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.PassivateAfter = time.Minute }
		}
		b.kill(b.open(hosts(3)...)[1]) // the states of its accounts now wait in the backup
		b.Run(4 * time.Minute)
		b.askAll(read)
		if passivates && len(b.reopened) < accounts || !passivates && len(b.reopened) > 0 {
			b.Failf("%d accounts have started cold", len(b.reopened))
		}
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
