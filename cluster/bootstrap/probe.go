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
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

// maxAnswerBytes is the maximum size of the response to a probe.
const maxAnswerBytes = 1 << 20

// errLate is the cancellation cause of a context whose timeout, set by the function within, has
// expired.
var errLate = errors.New("no answer in time")

// within is like context.WithTimeout, but measures d with clock, which may be virtual.
func within(ctx context.Context, clock actor.Clock, d time.Duration) (context.Context, func()) {
	ctx = ending.WithTimeLimit(ctx, clock.Now, d)
	limited, cancel := context.WithCancelCause(context.WithValue(ctx, limitKey{}, limit{clock, d}))
	timer := clock.AfterFunc(d, func() { cancel(errLate) })
	return limited, func() {
		timer.Stop()
		cancel(nil)
	}
}

// limit is the context value in which the function within records its timeout, so that the function
// share can divide it.
type limit struct {
	clock  actor.Clock
	length time.Duration
}

type limitKey struct{}

// share returns a context whose timeout is 1/n of the timeout that the function within has set on
// ctx. If ctx has no such timeout, share returns ctx.
func share(ctx context.Context, n int) (context.Context, func()) {
	l, ok := ctx.Value(limitKey{}).(limit)
	if !ok {
		return ctx, func() {}
	}
	return within(ctx, l.clock, l.length/time.Duration(n))
}

// ask probes the contact point addr, and returns its answer. own is this node's contact point,
// which the probe announces to the other node; it may be "".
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

// reason returns why a request failed, without details such as the local port, so that repeated
// failures have the same text.
func reason(ctx context.Context, err error) error {
	if context.Cause(ctx) == errLate {
		return errLate
	}
	return platform.Reason(err)
}
