package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// messageForm returns the HTTP form that describes a message. args[0] is the wire name of the
// message's type, and the optional args[1] is its value as JSON.
func messageForm(args []string) url.Values {
	form := url.Values{"type": {args[0]}}
	if len(args) > 1 {
		form.Set("message", args[1])
	}
	return form
}

// askActor sends the message that args describe to an actor or entity, and prints the reply. path
// is the receiver's endpoint in the management API.
func (c *call) askActor(path string, args []string) error {
	body, err := c.ask(http.MethodPut, path, messageForm(args))
	if err != nil {
		return err
	}
	if c.json {
		return c.printBody(body)
	}
	var got adminapi.Reply
	if err := json.Unmarshal(body, &got); err != nil {
		return fmt.Errorf("%s gives an answer that this version doesn't understand: %w", c.base, err)
	}
	if got.AnswerError != "" {
		return errors.New("the reply of type " + got.Type + " can't be shown as JSON: " + got.AnswerError)
	}
	return c.printText(string(got.Answer))
}
