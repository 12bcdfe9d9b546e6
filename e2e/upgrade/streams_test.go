package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// follower reads the stream of an account through a node.
type follower struct {
	node    int
	account string
}

// followStreams keeps a stream of each account open on each node, and resumes it after an interruption.
func (c *client) followStreams() (stop func()) {
	var tasks []func(context.Context)
	for i := range nodes * accounts {
		tasks = append(tasks, func(ctx context.Context) {
			for f, next := (follower{i / accounts, accountOf(i)}), 0; ctx.Err() == nil; time.Sleep(pause) {
				next = c.follow(ctx, f, next)
			}
		})
	}
	return c.background(tasks...)
}

// follow reads one stream until it is interrupted, and returns the number to resume with.
func (c *client) follow(ctx context.Context, f follower, next int) int {
	url := fmt.Sprintf("http://%s/accounts/%s/count?from=%d", c.endpoints[f.node], f.account, next)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		c.t.Error(err)
		return next
	}
	response, err := c.http.Do(request)
	if err != nil {
		return next // the node is being replaced
	}
	defer response.Body.Close()
	for lines := json.NewDecoder(response.Body); response.StatusCode == http.StatusOK; next++ {
		var line Line
		if lines.Decode(&line) != nil {
			break
		}
		if line.Ended || line.Value != next {
			c.t.Errorf("the stream %+v has %+v in place of the number %d", f, line, next)
			break
		}
		c.mu.Lock()
		c.streams[f] = line
		c.mu.Unlock()
	}
	return next
}

// awaitStreams waits until every stream has a new element, and check accepts the newest elements.
func (c *client) awaitStreams(check func(newest map[follower]Line) error) {
	c.t.Helper()
	c.mu.Lock()
	clear(c.streams)
	c.mu.Unlock()
	c.await(func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.streams) < nodes*accounts {
			return fmt.Errorf("only %d of %d streams have elements", len(c.streams), nodes*accounts)
		}
		return check(c.streams)
	})
}

// awaitSpread waits until each node hosts an account.
func (c *client) awaitSpread() {
	c.t.Helper()
	c.awaitStreams(func(newest map[follower]Line) error {
		hosts := map[string]bool{}
		for _, line := range newest {
			hosts[line.Node] = true
		}
		if len(hosts) < nodes {
			return fmt.Errorf("only %v host accounts", hosts)
		}
		return nil
	})
}

// awaitStreamsBetween waits until each of two versions consumes a stream that the other version produces.
func (c *client) awaitStreamsBetween(a, b string) {
	c.t.Helper()
	c.awaitStreams(func(newest map[follower]Line) error {
		pairs := map[[2]string]bool{}
		for _, line := range newest {
			pairs[[2]string{line.Version, line.Consumer}] = true
		}
		if !pairs[[2]string{a, b}] || !pairs[[2]string{b, a}] {
			return fmt.Errorf("the streams have only these versions of producer and consumer: %v", pairs)
		}
		return nil
	})
}
