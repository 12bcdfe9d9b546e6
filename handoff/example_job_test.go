package handoff_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
)

type CrawlMessage interface{ actor.Protocol[CrawlMessage] }

// Add adds pages to the job.
type Add struct {
	actor.MessageOf[CrawlMessage]
	URLs []string
}

type resume struct{ actor.MessageOf[CrawlMessage] }

// Fetch is a job for a worker, which answers with the page's size.
type Fetch struct {
	actor.MessageOf[Fetch]
	actor.Returns[int]
	URL string
}

// Crawl is the warm state of a Crawler.
type Crawl struct {
	Queue []string
	Sizes map[string]int // -1 for a page that couldn't be fetched
}

// Crawler works through a queue of pages, and keeps up to four calls open.
type Crawler struct {
	crawl    Crawl
	open     int
	fetchers actor.Ref[Fetch]
	finished func(Crawl)
}

func (c *Crawler) WarmState() handoff.State { return handoff.Of(&c.crawl) }

func (c *Crawler) PreStart(ctx *actor.Context) error {
	ctx.After(0, resume{}) // a move wouldn't wait for calls that PreStart starts itself
	return nil
}

func (c *Crawler) Receive(ctx *actor.Context, msg CrawlMessage) {
	if m, ok := msg.(Add); ok {
		c.crawl.Queue = append(c.crawl.Queue, m.URLs...)
	}
	c.fill(ctx)
}

func (c *Crawler) fill(ctx *actor.Context) {
	for ; c.open < 4 && len(c.crawl.Queue) > 0; c.open++ {
		url := c.crawl.Queue[0]
		c.crawl.Queue = c.crawl.Queue[1:]
		actor.CallThen(ctx.WithAskTimeout(time.Minute), c.fetchers, Fetch{URL: url}, func(size int, err error) {
			c.open--
			if errors.Is(err, actor.ErrMoved) {
				c.crawl.Queue = append(c.crawl.Queue, url) // the successor fetches it again
				return
			}
			if err != nil {
				size = -1
			}
			c.crawl.Sizes[url] = size
			c.fill(ctx)
		})
	}
	if c.open == 0 && len(c.crawl.Sizes) > 0 {
		c.finished(c.crawl)
	}
}

type fetcher struct{}

func (fetcher) Receive(ctx *actor.Context, m Fetch) { actor.Reply(ctx, m, 100*len(m.URL)) }

// An actor that always has calls open keeps its whole job in a move, if its callback leaves the
// interrupted items to the successor. As an entity it also needs sharding.Config.Remember, so that the
// successor starts without a message.
func Example_jobInProgress() {
	sys, err := actor.NewSystem("crawler", actor.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer sys.Stop(context.Background())
	fetchers, _ := actor.SpawnTyped(sys, "fetcher", func() actor.Receiver[Fetch] { return fetcher{} })
	finished := make(chan map[string]int, 2)
	crawler, _ := actor.SpawnTyped(sys, "crawler", func() actor.Receiver[CrawlMessage] {
		return &Crawler{crawl: Crawl{Sizes: map[string]int{}}, fetchers: fetchers, finished: func(c Crawl) { finished <- maps.Clone(c.Sizes) }}
	})

	crawler.Tell(Add{URLs: []string{"/", "/a", "/b", "/c", "/d"}})
	fmt.Println(slices.Sorted(maps.Keys(<-finished)))
	// Output: [/ /a /b /c /d]
}
