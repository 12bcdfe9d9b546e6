package limits_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// provider is the service that the sagas call. It runs in the test's process, and so survives the
// kills. It fails the test if a call exceeds a limit, or overlaps with its compensation.
type provider struct {
	t *testing.T

	mu          sync.Mutex
	open        []*openCall
	calls       map[string][]request // by the saga's id
	mailStarts  []time.Time
	peak        int // the highest number of attempts that ran at once under the limit "model"
	interrupted int // the number of calls that were cancelled, or whose process was killed
}

type openCall struct {
	request
	connection context.Context // ends if the call is cancelled, or its process is killed
}

func (r request) compensates() bool { return strings.HasSuffix(r.Key, ":compensate") }

// ServeHTTP answers after up to half a second, and fails one call in ten.
func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := &openCall{connection: r.Context()}
	// The server notices a closed connection only after the whole body was read.
	body, err := io.ReadAll(r.Body)
	if err != nil || json.Unmarshal(body, &c.request) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	p.begin(c)
	select {
	case <-time.After(rand.N(500 * time.Millisecond)):
	case <-c.connection.Done():
	}
	p.end(c)
	if rand.IntN(10) == 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func (p *provider) begin(c *openCall) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls[c.ID] = append(p.calls[c.ID], c.request)
	if c.Limit == "mail" {
		p.mailStarts = append(p.mailStarts, c.Began)
	}
	p.open = append(p.open, c)
	if p.check(c) == nil {
		return
	}
	// On a busy machine, the server may see a new request before it sees that an older connection was
	// closed. The lock keeps all other calls from being answered meanwhile.
	<-time.After(200 * time.Millisecond)
	if err := p.check(c); err != nil {
		p.t.Error(err)
	}
}

// check returns an error if the call c may not run together with the other open calls.
func (p *provider) check(c *openCall) error {
	p.open = slices.DeleteFunc(p.open, func(open *openCall) bool { return open.connection.Err() != nil })
	if !slices.Contains(p.open, c) {
		return nil
	}
	// The branches of an attempt share a permit, so each saga counts once.
	all, ofTenant := map[string]bool{}, map[string]bool{}
	for _, open := range p.open {
		if open.ID == c.ID && open != c && (open.Key == c.Key || open.compensates() || c.compensates()) {
			return fmt.Errorf("%s begins while %s is open", c.Key, open.Key)
		}
		if open.Limit == "model" {
			all[open.ID] = true
			if open.State.Tenant == c.State.Tenant {
				ofTenant[open.ID] = true
			}
		}
	}
	if len(all) > total || len(ofTenant) > perKey {
		return fmt.Errorf("with %s, %d attempts run at once, and %d of its tenant; want at most %d and %d", c.Key, len(all), len(ofTenant), total, perKey)
	}
	p.peak = max(p.peak, len(all))
	return nil
}

func (p *provider) end(c *openCall) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open = slices.DeleteFunc(p.open, func(open *openCall) bool { return open == c })
	if c.connection.Err() != nil {
		p.interrupted++
	}
}

// callsOf returns the calls of a saga in the order in which they began.
func (p *provider) callsOf(id string) []request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(slices.Values(p.calls[id]), func(a, b request) int { return a.Began.Compare(b.Began) })
}

// audit checks the limit "mail", and that the drill has put the limit "model" under pressure.
func (p *provider) audit() {
	p.mu.Lock()
	defer p.mu.Unlock()
	slices.SortFunc(p.mailStarts, time.Time.Compare)
	for i := starts; i < len(p.mailStarts); i++ {
		if span := p.mailStarts[i].Sub(p.mailStarts[i-starts]); span < period {
			p.t.Errorf("%d attempts have begun within %v; want at most %d in %v", starts+1, span, starts, period)
		}
	}
	if p.peak <= perKey {
		p.t.Errorf("at most %d attempts have run at once, which tests no limit", p.peak)
	}
	p.t.Logf("kills and cancellations have interrupted %d calls; up to %d attempts ran at once under a limit of %d", p.interrupted, p.peak, total)
}
