package base_test

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/base/systemevent"
)

func Example_systemeventIs() {
	fmt.Println(systemevent.Is(systemevent.SagaProgress, nil), systemevent.Is("shop.Sold.v1", []string{"sales"}))
	// Output: true false
}
