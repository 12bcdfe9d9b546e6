package main

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// health prints the results of the node's liveness and readiness probes, and the current problems
// that the doctor has found. Without a valid API token, it prints only the probes.
func health(c *call, _ []string) error {
	h, err := c.health()
	if err != nil {
		return err
	}
	var t table
	var failed, problems []string
	probes := map[string]adminapi.Probe{"alive": h.Alive, "ready": h.Ready}
	for _, name := range []string{"alive", "ready"} {
		if p := probes[name]; p.OK {
			t.add(name, "yes")
		} else {
			t.add(name, "no", p.Detail)
			failed = append(failed, name)
		}
	}
	for _, f := range h.Findings {
		if !f.Setting {
			t.add(f.Rule, cmp.Or(severity(f), "warning"), f.Problem)
			problems = append(problems, f.Rule+": "+f.Problem)
		}
	}
	if problems != nil {
		probes["conditions"] = adminapi.Probe{Detail: strings.Join(problems, "; ")}
	}
	if c.json {
		err = c.printValue(probes)
	} else {
		err = c.print(&t)
	}
	if err == nil && failed != nil {
		err = unhealthy("the node is not %s", strings.Join(failed, " and not "))
	}
	return err
}

func (c *call) health() (adminapi.Health, error) {
	h, _, err := read[adminapi.Health](c, "/api/v1/health")
	if e, ok := errors.AsType[exit](err); err == nil || c.member != "" || ok && e.code == exitUnreachable {
		return h, err
	}
	// The request was refused, normally for lack of a valid token. The probes need no token.
	refusal := err
	if h.Alive, err = c.probe("/alive"); err == nil {
		h.Ready, err = c.probe("/ready")
	}
	if err == nil && errors.Is(refusal, errOtherToken) {
		c.warn(refusal.Error() + ": the token was refused, so findings are missing")
	}
	if err == nil && errors.Is(refusal, errTokenWithheld) {
		c.warn("findings are missing, because " + refusal.Error())
	}
	return h, err
}

func (c *call) probe(path string) (adminapi.Probe, error) {
	status, body, err := c.send(http.MethodGet, path, nil)
	switch {
	case err != nil || status == http.StatusOK:
		return adminapi.Probe{OK: err == nil}, err
	case status == http.StatusInternalServerError:
		return adminapi.Probe{Detail: strings.TrimPrefix(strings.TrimSpace(string(body)), "not healthy: ")}, nil
	}
	return adminapi.Probe{}, fmt.Errorf("%s%s answers %d %s: is this the management of a node?", c.base, path, status, http.StatusText(status))
}

// archiveTimeout is added to -timeout when downloading the diagnostics archive, because the node
// collects it from the members one at a time.
const archiveTimeout = 2 * time.Minute

// diagnostics downloads the cluster's diagnostics archive into the new file args[0], and warns
// about each node whose data is incomplete.
func diagnostics(c *call, args []string) error {
	c.client.Timeout += archiveTimeout
	body, err := c.ask(http.MethodGet, "/api/v1/diagnostics", nil)
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		return fmt.Errorf("%s sends no complete archive; in a large cluster, let each node write its own, with the settings management.reportsIn and management.reportOn: %w", c.base, err)
	}
	f, err := os.OpenFile(args[0], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(body)
	for _, file := range archive.File {
		if strings.HasSuffix(file.Name, "/error.txt") {
			fmt.Fprintln(c.err, "troupe: a node's folder is incomplete; see", printable(file.Name), "in the archive")
		}
	}
	return errors.Join(err, f.Close())
}
