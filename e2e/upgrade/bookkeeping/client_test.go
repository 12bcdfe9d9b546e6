package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// client adds the numbers from 1 on to one list, each when the one before is acknowledged. So the list
// reveals a command that is lost or applied twice.
type client struct {
	list         string // a persistence id, which is also the end of the list's URLs
	endpoints    []string
	requests     int
	acknowledged atomic.Int64
}

// retryDistance is the number of commands after which a client repeats one, as if its answer had been lost.
// It exceeds the distance between snapshots, so that a recovery finds the id only in a snapshot.
const retryDistance = snapshotEvery + 1

func entry(n int) Change { return Change{Key: fmt.Sprint("entry-", n), Entry: n} }

// run sends commands until stop is closed. The first command sets the list's reminder.
func (c *client) run(ctx context.Context, stop <-chan struct{}) error {
	for n := 1; ; n++ {
		command := entry(n)
		command.Remind = n == 1
		if err := c.send(ctx, command); err != nil {
			return err
		}
		c.acknowledged.Store(int64(n))
		if n > retryDistance {
			if err := c.send(ctx, entry(n-retryDistance)); err != nil {
				return err
			}
		}
		select {
		case <-stop:
			return nil
		default:
		}
	}
}

// send tries the nodes in turn until one answers, and checks the answer.
func (c *client) send(ctx context.Context, command Change) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		time.Sleep(25 * time.Millisecond) // a faster client would take a core from the nodes
		c.requests++
		// Two requests in a row go to each node, so that both nodes receive new commands as well as retries.
		got, err := post(ctx, "http://"+c.endpoints[c.requests/2%len(c.endpoints)]+"/change/"+c.list, command)
		switch {
		case err == nil && !confirms(c.list, got, command):
			return fmt.Errorf("%s answers %s with %+v", c.list, command.Key, got)
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("%s doesn't answer %s: %w", c.list, command.Key, err)
		}
	}
}

// confirms reports whether got is the answer to a result of [entry]. A durable state keeps only its last answer.
func confirms(list string, got Answer, command Change) bool {
	return got == Answer{Length: command.Entry} || typeOf(list) == durable && got == Answer{Refusal: repeated}
}

func post(ctx context.Context, url string, command Change) (answer Answer, _ error) {
	body, err := json.Marshal(command)
	if err != nil {
		return answer, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return answer, err
	}
	request.Close = true // an idle connection would outlive its node
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return answer, err
	}
	if response.StatusCode != http.StatusOK {
		return answer, fmt.Errorf("%s: %s", response.Status, body)
	}
	err = json.Unmarshal(body, &answer)
	return answer, err
}
