package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// clusterEvents prints the cluster's membership events as they happen, until the node closes the
// stream. If types isn't empty, it selects the event types to print.
func clusterEvents(c *call, types []string) error {
	return c.stream("/cluster/domain-events?"+url.Values{"type": types}.Encode(), c.printEvent)
}

// clusterHistory prints the latest cluster events that the node has recorded, oldest first.
func clusterHistory(c *call, _ []string) error {
	return show(c, "/api/v1/events?"+url.Values{"limit": {strconv.Itoa(c.limit)}}.Encode(), func(all adminapi.EventHistory, t *table) {
		t.add("TIME", "EVENT", "")
		for _, e := range slices.Backward(all.Events) {
			t.add(e.Time.Format(time.RFC3339), e.Type, e.Text)
		}
	})
}

// stream reads server-sent events from path, and calls print with the data of each event, until the
// node closes the stream.
func (c *call) stream(path string, print func(data string) error) error {
	r, err := c.request(http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	// Only the headers have a timeout, because the body is endless.
	headerTimeout := time.AfterFunc(c.timeout, cancel)
	defer headerTimeout.Stop()
	c.client.Timeout = 0
	answer, err := c.client.Do(r.WithContext(ctx))
	if err != nil {
		return exit{exitUnreachable, err}
	}
	defer answer.Body.Close()
	headerTimeout.Stop()
	if answer.StatusCode != http.StatusOK {
		// If the body can't be read, the status is enough.
		body, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
		return c.refusal(path, answer.StatusCode, body)
	}
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
			if err := print(data); err != nil {
				return err
			}
		}
	}
	return exit{exitUnreachable, errors.New("the node has stopped, or can't be reached any more")}
}

func (c *call) printEvent(data string) error {
	var event adminapi.Event
	if err := json.Unmarshal([]byte(data), &event); err != nil {
		return fmt.Errorf("%s sends an event that this version doesn't understand: %w", c.base, err)
	}
	return c.printLine(json.RawMessage(data), time.Now(), fmt.Sprintf("%-19s", event.Type), event.Text)
}
