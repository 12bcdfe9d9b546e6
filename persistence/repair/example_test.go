package repair_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
)

// Verify finds a snapshot that is ahead of the journal's last event, and Rebuild proposes to delete
// it.
func ExampleVerify() {
	ctx, store := context.Background(), persistence.NewMemory() // in production, use a database
	_ = store.Append(ctx, "cart/ada", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: "shop.Added.v1"}})
	_ = store.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: "cart/ada", Seq: 2, Name: "shop.Cart.v1"})
	for p, err := range repair.Verify(ctx, store, repair.Types{}, "") {
		fmt.Println(p.ID, p.Kind, p.Seq, err)
	}
	fmt.Println(repair.Rebuild(ctx, store, "cart/ada", false)) // a dry run; pass true to apply
	// Output:
	// cart/ada snapshot ahead 2 <nil>
	// [the snapshots of "cart/ada" after event 0 are deleted] <nil>
}
