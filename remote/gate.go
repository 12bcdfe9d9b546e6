package remote

import (
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// gate limits the rate at which inbound connections are accepted. A single host may use only half
// of the rate, so that a host that floods the port can't lock out the others.
type gate struct {
	rate  float64 // connections accepted per second; 0 means no limit
	all   bucket
	hosts *simplelru.LRU[string, *bucket] // rate limiter of each host that has connected recently
	shed  uint64                          // number of connections refused by the rate limit
}

// gateHosts is the maximum number of hosts whose connection rates are tracked.
const gateHosts = 4096

func newGate(rate int) *gate {
	hosts, _ := simplelru.NewLRU[string, *bucket](gateHosts, nil) // it fails for sizes below 1 only
	return &gate{rate: float64(rate), hosts: hosts}
}

// take reports whether the rate limits allow a new connection from host, and counts the connection
// against those limits.
func (g *gate) take(now time.Time, host string) bool {
	if g.rate <= 0 {
		return true
	}
	b, ok := g.hosts.Get(host)
	if !ok {
		b = &bucket{}
		g.hosts.Add(host, b)
	}
	ok = b.take(now, (g.rate+1)/2) && g.all.take(now, g.rate)
	if !ok {
		g.shed++
	}
	return ok
}

// bucket is a token bucket that holds one second's worth of tokens, and refills continuously. The
// zero value is full.
type bucket struct {
	used float64
	at   time.Time
}

func (b *bucket) take(now time.Time, rate float64) bool {
	if passed := now.Sub(b.at); passed > 0 {
		b.used = max(0, b.used-rate*passed.Seconds())
		b.at = now
	}
	if b.used+1 > rate {
		return false
	}
	b.used++
	return true
}
