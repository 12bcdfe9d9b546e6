package bootstrap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/bootstrap/internal/core"
	"github.com/troupe-go/troupe/internal/ops/platform"
	"github.com/troupe-go/troupe/internal/ops/timelimit"
)

// maxAnswerBytes is the size up to which an answer is read.
const maxAnswerBytes = 1 << 20

// errLate is the cause of a context that has ended because of its time limit.
var errLate = errors.New("no answer in time")

// within returns a context that ends after d, by the clock of the system.
func within(ctx context.Context, clock actor.Clock, d time.Duration) (context.Context, func()) {
	ctx = timelimit.With(ctx, clock.Now, d)
	limited, cancel := context.WithCancelCause(context.WithValue(ctx, limitKey{}, limit{clock, d}))
	timer := clock.AfterFunc(d, func() { cancel(errLate) })
	return limited, func() {
		timer.Stop()
		cancel(nil)
	}
}

// limit is the limit of a context, which share divides.
type limit struct {
	clock  actor.Clock
	length time.Duration
}

type limitKey struct{}

// share returns a context that ends after the n-th part of the limit of ctx, if it has one.
func share(ctx context.Context, n int) (context.Context, func()) {
	l, ok := ctx.Value(limitKey{}).(limit)
	if !ok {
		return ctx, func() {}
	}
	return within(ctx, l.clock, l.length/time.Duration(n))
}

// ask asks the node at a contact point. own is the contact point of this node, or "".
func (b *Bootstrap) ask(ctx context.Context, addr, own string) (core.Answer, error) {
	ctx, cancel := within(ctx, b.cl.System().Clock(), b.cfg.ProbeTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, b.Scheme()+"://"+addr+Path+"?"+url.Values{"from": {own}}.Encode(), nil)
	if err != nil {
		return core.Answer{}, err
	}
	if b.cfg.Token != "" {
		r.Header.Set("Authorization", "Bearer "+b.cfg.Token)
	}
	answer, err := b.client.Do(r)
	if err != nil {
		return core.Answer{}, reason(ctx, err)
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusOK {
		return core.Answer{}, fmt.Errorf("answers %s", answer.Status)
	}
	var body answerBody
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxAnswerBytes)).Decode(&body); err != nil {
		return core.Answer{}, fmt.Errorf("its answer can't be read: %w", reason(ctx, err))
	}
	return body.answer()
}

// reason returns why a request has failed, without what differs each time.
func reason(ctx context.Context, err error) error {
	if context.Cause(ctx) == errLate {
		return errLate
	}
	return platform.Reason(err)
}
