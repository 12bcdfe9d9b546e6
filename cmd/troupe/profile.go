package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"
)

// profileSeconds is the default duration of a profile, in seconds.
const profileSeconds = 10

// profile writes a profile of the node's process into a new file.
func profile(c *call, args []string) error {
	kind, file, seconds := args[0], args[1], profileSeconds
	if len(args) > 2 {
		var err error
		if seconds, err = strconv.Atoi(args[2]); err != nil || seconds < 1 {
			return usage("SECONDS is %q: want a positive number", args[2])
		}
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	c.client.Timeout += time.Duration(seconds) * time.Second
	recorded, err := c.ask(http.MethodGet, fmt.Sprintf("/api/v1/profiles/%s?seconds=%d", url.PathEscape(kind), seconds), nil)
	if err != nil {
		return errors.Join(err, f.Close(), os.Remove(file))
	}
	_, err = f.Write(recorded)
	return errors.Join(err, f.Close())
}
