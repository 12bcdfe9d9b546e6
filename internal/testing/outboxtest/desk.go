package outboxtest

import (
	"context"
	"strings"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/saga"
)

// Desk is a help desk whose sagas of the type "triage" call a language model under the limit
// "model". That limit allows two calls at once, one for each tenant, and 600 in a minute.
type Desk struct {
	// WithoutLimit makes [Desk.Setup] act as a release that has removed the limit.
	WithoutLimit bool
	// Limit and Triages are set by [Desk.Setup].
	Limit   *saga.Limit
	Triages *saga.Sagas[string]

	answers chan struct{}
}

// NewDesk returns a desk whose calls don't return until [Desk.Answer] is called.
func NewDesk() *Desk { return &Desk{answers: make(chan struct{})} }

// Answer lets the running calls and all later ones succeed. Call it at most once.
func (d *Desk) Answer() { close(d.answers) }

// Setup starts the desk on a node. As with the bank, [Role] keeps it on the nodes with that role.
func (d *Desk) Setup(n *troupe.Node) (err error) {
	var cfg saga.Config[string]
	if n.HasRole(Role) {
		cfg.Sharding.Role = Role
	}
	draft := saga.Step[string]{Name: "draft", Do: d.draft, Timeout: 24 * time.Hour}
	if !d.WithoutLimit {
		d.Limit, err = troupe.Limit(n, "model", saga.LimitConfig{Total: 2, PerKey: 1, Starts: 600, Role: cfg.Sharding.Role})
		draft.Limit, draft.LimitKey = d.Limit, func(tenant string) string { return tenant }
	}
	if err == nil {
		d.Triages, err = troupe.Saga(n, "triage", []saga.Step[string]{draft}, cfg)
	}
	return err
}

func (d *Desk) draft(ctx context.Context, _ saga.Call, _ *string) error {
	select {
	case <-d.answers:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Begin begins a saga for each id, which has the form "TENANT-NUMBER".
func (d *Desk) Begin(ctx context.Context, ids ...string) error {
	for _, id := range ids {
		tenant, _, _ := strings.Cut(id, "-")
		if err := d.Triages.Begin(ctx, id, tenant); err != nil {
			return err
		}
	}
	return nil
}
