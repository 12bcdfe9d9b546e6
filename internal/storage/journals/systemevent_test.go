package journals_test

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

func Example_systemeventIs() {
	fmt.Println(journals.IsSystemEvent(journals.SagaProgress, nil), journals.IsSystemEvent("shop.Sold.v1", []string{"sales"}))
	// Output: true false
}
