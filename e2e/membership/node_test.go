package membership_test

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/remote"
)

// A process with these variables is a node.
const (
	nodeEnv      = "TROUPE_E2E_NODE"
	seedsEnv     = "TROUPE_E2E_SEEDS"
	advertiseEnv = "TROUPE_E2E_ADVERTISE" // the address at which others reach the node
	testEnv      = "TROUPE_E2E_TEST"      // inCampaign or inLab
)

const (
	inCampaign = "campaign" // the node hosts entities, and downs others quickly
	inLab      = "lab"
)

// stableAfter is how long the nodes of a campaign wait before they decide about a partition.
const stableAfter = 2 * time.Second

// runNode is the program of one process. It reports events as lines on its output: a word, the time in Unix nanoseconds,
// and the subject. With "send" on its input it sends a message of some size to another node. It exits when its input ends.
func runNode(addr string) error {
	addr = os.ExpandEnv(addr)
	say := func(word string, about any) { fmt.Printf("%s %d %v\n", word, time.Now().UnixNano(), about) }
	log, test := zerolog.New(os.Stderr).With().Timestamp().Logger(), os.Getenv(testEnv)
	sys, err := actor.NewSystem("bench", actor.Config{Logger: &log})
	if err != nil {
		return err
	}
	say("started", membership.Node{Addr: cmp.Or(os.Getenv(advertiseEnv), addr), UID: sys.UID()})
	cfg := cluster.Config{Listen: addr, Seeds: strings.Split(os.Getenv(seedsEnv), ",")}
	go watchLateness(nil, func(by time.Duration) { say("late", by) })
	secret, err := remote.NewSecret([]byte("of these tests, whose nodes stay on this machine"))
	if err != nil {
		return err
	}
	cfg.Remote.Secrets = []remote.Secret{secret}
	cfg.Advertise = os.Getenv(advertiseEnv)
	if test == inCampaign {
		cfg.Downing = downing.KeepMajority{StableAfter: stableAfter}
	}
	cl, err := cluster.Open(sys, cfg)
	if err != nil {
		return err
	}
	if test == inCampaign {
		if err := hostKeys(sys, cl, say); err != nil {
			return err
		}
	}
	cl.Ended().Notify(func() { say("ended", cl.Err()) })
	sys.Stopped().Notify(func() { os.Exit(endedCode) })
	watcher, err := sys.Spawn("watcher", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case cluster.Change:
				tell(m, say)
			case string:
				say("got", len(m))
			}
		})
	})
	if err != nil {
		return err
	}
	cl.Subscribe(watcher)
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var to string
		var size int
		if n, _ := fmt.Sscanf(in.Text(), "send %s %d", &to, &size); n == 2 {
			sys.RefAt(to, "/user/watcher").Tell(strings.Repeat("x", size))
		}
	}
	return nil
}

// lateFrom is the delay of a timer from which a process reports it. It is half of the silence that
// nodes tolerate.
const lateFrom = 1500 * time.Millisecond

// watchLateness reports timers of this process that run very late: the process was
// paused, or got no processor time. It blocks until stop is closed.
func watchLateness(stop <-chan struct{}, late func(time.Duration)) {
	const every = 100 * time.Millisecond
	for {
		due := time.Now().Add(every)
		select {
		case <-stop:
			return
		case <-time.After(every):
		}
		if by := time.Since(due); by >= lateFrom {
			late(by)
		}
	}
}

func tell(c cluster.Change, say func(word string, about any)) {
	up := 0
	for _, m := range c.View.Members() {
		if m.Status == membership.Up {
			up++
		}
	}
	for _, e := range c.Events {
		switch e := e.(type) {
		case membership.MemberUp:
			say("up", up)
		case membership.UnreachableMember:
			say("lost", e.Member.Addr)
		case membership.MemberRemoved:
			say("lost", e.Member.Addr)
		}
	}
	say("view", picture(c.View))
}

// picture returns a view as one line, which is the same for all nodes that agree.
func picture(v membership.View) string {
	out := fmt.Sprint(v.Created)
	for _, m := range v.Members() {
		out += fmt.Sprintf(" %v=%v", m.Node, strings.ReplaceAll(m.Status.String(), " ", "-"))
	}
	for _, m := range v.Unreachable() {
		out += fmt.Sprintf(" !%v", m.Node)
	}
	return out
}

// endedCode is the exit code of a node that is out of its cluster.
const endedCode = 3
