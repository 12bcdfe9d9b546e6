package lifecycle

import "sync"

// Proxies is the extension of a system that knows the actors which pass messages on for others. An
// ask to such an actor that times out gets the cause from the actor's reporter, as from the methods
// DelayCause and NextHop of a handler. It is safe for concurrent use.
type Proxies struct{ reporters sync.Map }

// NewProxies makes the extension. S is *actor.System.
func NewProxies[S any](S) (*Proxies, error) { return &Proxies{}, nil }

// Add sets the reporter for the actor.PID of an actor that lives as long as its system.
func (p *Proxies) Add(pid, reporter any) { p.reporters.Store(pid, reporter) }

// Reporter returns the reporter for an actor.PID, or nil.
func (p *Proxies) Reporter(pid any) any {
	reporter, _ := p.reporters.Load(pid)
	return reporter
}
