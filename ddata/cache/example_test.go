package cache_test

import (
	"context"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata/cache"
)

// This example caches a page on a single node. In a larger cluster, the page is replicated to every
// node.
func Example() {
	ctx, quiet := context.Background(), zerolog.Nop()
	sys, err := actor.NewSystem("site", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(ctx) }()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		fmt.Println(err)
		return
	}

	pages, err := cache.Start[string](cl, cache.Config{Name: "pages", After: time.Hour, KeysMax: 10_000})
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := pages.Set("home", "Welcome"); err != nil {
		fmt.Println(err)
		return
	}
	text, ok := pages.Get("home") // from memory, on any node
	fmt.Println(text, ok)
	// Output: Welcome true
}
