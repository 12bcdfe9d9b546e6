package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// messageForm returns the form that sends a message: the name of its type, and perhaps its JSON.
func messageForm(args []string) url.Values {
	form := url.Values{"type": {args[0]}}
	if len(args) > 1 {
		form.Set("message", args[1])
	}
	return form
}

// askActor sends a message to what is at a path, and prints the answer.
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
		return errors.New("there is an answer, a " + got.Type + ", but no JSON of it: " + got.AnswerError)
	}
	return c.printText(string(got.Answer))
}
