// Command remote is a chat between two terminals: two processes, one actor in each.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// Hello introduces its sender.
type Hello struct{ Name string }

// Said is a line of the conversation.
type Said struct{ Text string }

// typed is a line from this terminal. It never leaves the process, so it is not
// registered.
type typed struct{ text string }

type chat struct {
	name   string
	first  actor.PID // peer to greet at startup; zero to wait for a greeting
	others map[actor.PID]string
	out    io.Writer
}

func (c *chat) PreStart(ctx *actor.Context) error {
	c.say("listening at %s", ctx.System().Addr()) // printed only now that this actor can receive a Hello
	if !c.first.IsZero() {
		ctx.Tell(c.first, Hello{c.name})
	}
	return nil
}

func (c *chat) Receive(ctx *actor.Context) {
	from := ctx.Sender()
	switch m := ctx.Message().(type) {
	case Hello:
		if c.others[from] == "" {
			c.others[from] = m.Name
			ctx.Watch(from)
			ctx.Tell(from, Hello{c.name})
			c.say("* %q is here", m.Name)
		}
	case Said:
		c.say("%q: %q", c.others[from], m.Text) // quoted, because a peer's text is untrusted
	case typed:
		for other := range c.others {
			ctx.Tell(other, Said{m.text})
		}
	case actor.Terminated:
		c.say("* %q has left", c.others[m.Ref])
		delete(c.others, m.Ref)
	}
}

func (c *chat) say(format string, args ...any) { _, _ = fmt.Fprintf(c.out, format+"\n", args...) }

func run(in io.Reader, out io.Writer, args []string) error {
	flags := flag.NewFlagSet("remote", flag.ContinueOnError)
	name := flags.String("name", "ada", "your name")
	listen := flags.String("listen", "127.0.0.1:0", "address to listen on")
	peer := flags.String("peer", "", "address of the other node; if empty, wait for it to connect")
	tls := flags.String("tls", "", "encrypt: PEM files of the node's certificate, its key and the trusted authorities, with commas")
	if err := flags.Parse(args); err != nil {
		return err
	}
	reg := codec.NewRegistry()
	if err := codec.RegisterAll(reg, codec.Named[Hello]("chat.Hello.v1"), codec.Named[Said]("chat.Said.v1")); err != nil {
		return err
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	sys, err := actor.NewSystem("chat", actor.Config{Registry: reg, Logger: log})
	if err != nil {
		return err
	}
	defer func() { _ = sys.Stop(context.Background()) }()
	cfg := remote.Config{Listen: *listen}
	if *tls != "" {
		files := strings.Split(*tls, ",")
		if len(files) != 3 {
			return fmt.Errorf("-tls names %d files and needs three: certificate, key, authorities", len(files))
		}
		keys, err := transport.LoadKeys(files[0], files[1], files[2])
		if err != nil {
			return err
		}
		cfg.Transport, cfg.Keys = &transport.TCP{TLS: keys.TLS()}, keys
	}
	if _, err := remote.Start(sys, cfg); err != nil {
		return err
	}
	c := &chat{name: *name, others: map[actor.PID]string{}, out: out}
	if *peer != "" {
		c.first = sys.RefAt(*peer, "/user/chat")
	}
	pid, err := sys.Spawn("chat", func() actor.Actor { return c })
	if err != nil {
		return err
	}
	for lines := bufio.NewScanner(in); lines.Scan(); {
		pid.Tell(typed{lines.Text()})
	}
	return nil
}

func main() {
	if err := run(os.Stdin, os.Stdout, os.Args[1:]); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
