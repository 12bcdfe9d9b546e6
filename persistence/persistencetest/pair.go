package persistencetest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// secondOpenWait is the least time that the second store has to open and to accept a few writes.
// After that, the kit assumes that it is waiting for a lock of the first store.
const secondOpenWait = 5 * time.Second

// pair holds two stores on one database, which stand for two nodes.
type pair [2]peer

// openPair opens two stores at once. If they can't both write, it closes them, skips the check and
// returns false. Otherwise the caller must close them.
func openPair(t testing.TB, open func(t testing.TB) Store) (pair, bool) {
	t.Helper()
	tb, began := &trial{TB: t}, time.Now()
	first, ok := openWith(tb, open)
	if !ok {
		skip(t, "open needs a *testing.T, so the kit can't try a second store without failing the test; let open accept any testing.TB")
		return pair{}, false
	}
	mustAppend(t, first, "opened/first", epoch(1), 1, 1)
	limit := secondOpenWait + 5*time.Since(began) // a slow store isn't a blocked one

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	opened := make(chan Store, 1)
	tb.mute(true)
	tried := tb.start(func() {
		defer close(opened)
		second := open(tb)
		opened <- second
		if tb.firstFailure() != "" {
			return
		}
		if err := writeInTurn(ctx, first, second); err != nil {
			tb.Error(err)
		}
	})
	_, ended := receive(tried, limit)
	reason := tb.firstFailure()
	switch {
	case !ended:
		reason = fmt.Sprintf("opening it and writing to it didn't finish within %v", limit.Round(time.Second))
	case reason == "" && len(opened) == 0:
		reason = "open has failed another test; let it report failures to the testing.TB that it receives"
	case reason == "":
		tb.mute(false)
		return pair{{first}, {<-opened}}, true
	}
	// Close the first store first, because that may release a lock for which the second is waiting.
	cancel()
	receive(tb.start(func() { _ = first.Close() }), limit)
	if second, _ := receive(opened, limit); second != nil {
		receive(tb.start(func() { _ = second.Close() }), limit)
	}
	receive(tried, limit)
	skip(t, "the store suits one node only, because a second store can't use the database at the same time: "+reason)
	return pair{}, false
}

// openWith calls open with t. It returns false if open panics because t isn't a *testing.T.
func openWith(t *trial, open func(t testing.TB) Store) (s Store, ok bool) {
	defer func() {
		value := recover()
		if _, assertion := value.(*runtime.TypeAssertionError); value != nil && !assertion {
			panic(value)
		}
	}()
	return open(t), true
}

// writeInTurn returns an error unless first and second are different stores that can both write. It
// alternates between them, because a store may take the database over only with its first write.
// They use different ids, so that no rule of the contract can refuse a write.
func writeInTurn(ctx context.Context, first, second Store) error {
	if reflect.ValueOf(first).Comparable() && first == second {
		return errors.New("open has returned the same store again")
	}
	if _, err := second.Claim(ctx, "opened/second", epoch(1)); err != nil {
		return fmt.Errorf("claim through the second store: %w", err)
	}
	if _, err := first.Claim(ctx, "opened/first", epoch(1)); err != nil {
		return fmt.Errorf("claim through the first store: %w", err)
	}
	if err := second.Append(ctx, "opened/second", epoch(1), Events("opened/second", epoch(1), 1, 1)); err != nil {
		return fmt.Errorf("append through the second store: %w", err)
	}
	if err := first.Append(ctx, "opened/first", epoch(1), Events("opened/first", epoch(1), 2, 2)); err != nil {
		return fmt.Errorf("append through the first store: %w", err)
	}
	return nil
}

// peer is one store of a pair. It repeats appends and claims that fail with
// [persistence.ErrUnavailable], because a correct store may return that error while the other store
// holds a lock in the database.
type peer struct{ Store }

// Append implements [persistence.Journal].
func (p peer) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) (err error) {
	retry(func() bool {
		err = p.Store.Append(ctx, id, e, events)
		return !errors.Is(err, persistence.ErrUnavailable)
	})
	return err
}

// Claim implements [persistence.Journal].
func (p peer) Claim(ctx context.Context, id string, e actor.Epoch) (highest uint64, err error) {
	retry(func() bool {
		highest, err = p.Store.Claim(ctx, id, e)
		return !errors.Is(err, persistence.ErrUnavailable)
	})
	return highest, err
}
