package storekit_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/storekit"
)

func ExampleReplay() {
	stored := []persistence.Event{{Seq: 1, Name: "opened"}, {Seq: 2, Name: "paid"}, {Seq: 4, Name: "closed"}}
	read := func(_ context.Context, _ string, from, to uint64, most int) (storekit.History, error) {
		page := storekit.History{Head: persistence.Head{Highest: 4}}
		for _, e := range stored {
			if from <= e.Seq && e.Seq <= to && len(page.Events) < most {
				page.Events = append(page.Events, e)
			}
		}
		return page, nil
	}
	for e, err := range storekit.Replay(context.Background(), "order/1", 1, persistence.SeqMax, read) {
		fmt.Println(e.Seq, err)
	}
	// Output:
	// 1 <nil>
	// 2 <nil>
	// 0 replay: stored data is corrupt: event 3 of "order/1" is missing; restore the journal from a backup
}
