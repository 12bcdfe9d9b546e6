package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// command describes one subcommand of the program.
type command struct {
	name string // one or two words, such as "cluster status"
	// args names the positional arguments, separated by spaces. "[NAME]" is optional, and a final
	// "[NAME...]" may be repeated.
	args  string
	about string
	flags string // space-separated names of the flags specific to this command
	run   func(*call, []string) error
}

func commands() []command { return append(clusterCommands(), nodeCommands()...) }

func clusterCommands() []command {
	return []command{
		{"cluster status", "", "members by status, leader, oldest, who is unreachable; exits with 3 if somebody is", "", clusterStatus},
		{"cluster members", "", "every member with its roles", "", clusterMembers},
		{"cluster join", "ADDRESS", "make the node join the cluster of the node at ADDRESS", "", clusterJoin},
		{"cluster leave", "ADDRESS", "make a member leave gracefully, which stops it", "yes", clusterLeave},
		{"cluster down", "ADDRESS", "declare a member permanently dead", "yes", clusterDown},
		{"cluster down-unreachable", "", "declare all unreachable members permanently dead", "yes", clusterDownUnreachable},
		{"cluster wait", "MEMBERS", "wait until that many members are up and can reach each other; exits with 3 if that takes too long", "within", clusterWait},
		{"cluster prepare-shutdown", "", "keep shards and singletons from moving, before all nodes are stopped", "yes", clusterPrepare},
		{"cluster forget-zone", "ZONE", "declare all members of an unreachable zone permanently dead; ask a node of another zone", "yes", clusterForgetZone},
		{"cluster events", "[TYPE]", "what happens from now on; TYPE is MemberEvent, ReachabilityEvent or a single event", "", clusterEvents},
		{"cluster history", "", "the latest events, as the node has seen them", "limit", clusterHistory},
		{"shard list", "", "types of entities, with those that the node hosts", "", shardList},
		{"shard show", "TYPE", "which nodes host the shards of a type", "", shardShow},
		{"shard why", "TYPE", "why the shards of a type have moved to their nodes, or stay there", "", shardWhy},
		{"shard locate", "TYPE ID", "where an entity is", "", shardLocate},
		{"shard ask", "TYPE ID MESSAGE [JSON]", "send a message to an entity, and show its answer; MESSAGE is the name under which your program has registered its type", "", shardAsk},
		{"shard stop", "TYPE ID", "stop an entity after the message that it is handling; the next message starts it again", "yes", shardStop},
		{"shard busiest", "", "the entities and shards of the node that handle the most messages", "", shardBusiest},
		{"shard move", "TYPE SHARD ADDRESS", "move a shard to the member at ADDRESS, which keeps it for an hour", "", shardMove},
		{"shard drain", "TYPE", "move all shards of a type away from the node, which takes none until it is resumed", "", shardDrain},
		{"shard resume", "TYPE", "let the node host shards again", "", shardResume},
		{"shard verify", "TYPE", "whether the store of remembered entities agrees with those that run, on all nodes; exits with 3 if not. Reads the whole store: a large one needs a longer -timeout", "", shardVerify},
		{"shard rebuild", "TYPE", "write the store of remembered entities again, from those that run", "yes", shardRebuild},
		{"entity show", "TYPE [ID]", "an entity's host, state, reminders, stuck messages and latest events; a name from an error, such as trip/42 or a path, replaces TYPE and ID", "at before limit", entityShow},
		{"singleton list", "", "where the singletons run that the node takes part in", "", singletonList},
		{"ddata list", "", "distributed data on the node", "", ddataList},
		{"ddata keys", "DATA [PREFIX]", "its keys, with their types and sizes", "after limit", ddataKeys},
		{"ddata get", "DATA KEY", "the value of a key", "", ddataGet},
		{"service list", "", "services of the receptionist, and the first of their actors", "after limit", serviceList},
		{"pubsub list", "", "topics that have subscribers", "after limit", topicList},
		{"pubsub publish", "TOPIC MESSAGE [JSON]", "publish a message to a topic", "", topicPublish},
		{"persistence list", "[PREFIX]", "persistence ids in the journal", "after limit", persistenceList},
		{"persistence events", "ID", "the latest stored events of a persistence id, or those from a number on", "from limit", persistenceEvents},
		{"persistence verify", "[PREFIX]", "what is wrong with the stored events, and what to do about it; exits with 3 if there is something. Reads all of them: a large journal needs a longer -timeout", "limit", persistenceVerify},
		{"lease list", "", "leases that the node holds or waits for", "", leaseList},
		{"projection list", "", "projections of all nodes, and how far they are", "", projectionList},
		{"projection pause", "NAME", "stop handling events until it is resumed", "", projectionPause},
		{"projection resume", "NAME", "go on", "", projectionResume},
		{"projection rewind", "NAME OFFSET", "handle all events after OFFSET again; 0.0 is the beginning", "yes", projectionRewind},
		{"projection skip", "NAME ID SEQ", "skip the event at which it fails: number SEQ of the persistence id ID", "yes", projectionSkip},
		{"feed list", "", "partitions of all nodes' feeds, with their lag and their trouble", "", feedList},
		{"feed resume", "NAME PARTITION", "try a stopped partition, such as payments/3, again", "", feedResume},
		{"feed skip", "NAME PARTITION OFFSET", "give up the record at which a partition has stopped or stalled", "yes", feedSkip},
		{"outbox list", "", "durable messages that wait, by the type of their senders, and the receivers that are stuck", "", outboxList},
		{"outbox show", "RECEIVER [ID]", "the first messages that wait for a receiver, such as account/42 or account 42", "senders", outboxShow},
		{"outbox refused", "", "the latest durable messages without IfRefused that their receivers have refused", "", outboxRefused},
		{"outbox retry", "RECEIVER [ID]", "send a stuck receiver its next message now, and show the outcome", "senders", outboxRetry},
		{"outbox reject", "RECEIVER [ID]", "make a stuck receiver refuse its first waiting message, or several, without handling it", "senders through all yes", outboxReject},
		{"saga types", "", "types of sagas, and how many sagas are parked", "", sagaTypes},
		{"saga list", "TYPE [STATUS]", "sagas of all nodes; STATUS is running, waiting, compensating, parked, completed or compensated", "after limit", sagaList},
		{"saga show", "TYPE ID", "one saga, with its state and its latest events", "", sagaShow},
		{"saga retry", "TYPE ID", "give the step of a parked saga all its attempts again", "", sagaRetry},
		{"saga skip", "TYPE ID STEP", "continue a parked saga after STEP, which you have dealt with by other means", "yes", sagaSkip},
		{"saga cancel", "TYPE ID [REASON]", "compensate the steps of a saga that hasn't completed", "yes", sagaCancel},
		{"saga delete", "TYPE ID", "delete the events of a completed or compensated saga", "yes", sagaDelete},
	}
}

func nodeCommands() []command {
	return []command{
		{"actor list", "", "the actors of the node that are furthest behind", "sort under limit", actorList},
		{"actor tree", "", "the actors of the node as a tree", "under depth limit offset", actorTree},
		{"actor show", "PATH", "one actor, with its own view of itself", "", actorShow},
		{"actor ask", "PATH MESSAGE [JSON]", "send a message to an actor, and show its answer; MESSAGE is the name under which your program has registered its type", "", actorAsk},
		{"actor stop", "PATH", "stop an actor after the message that it is handling", "yes", actorStop},
		{"top", "", "all nodes and the busiest actors of one, live in a terminal; one page as text elsewhere", "sort every", top},
		{"deadletters", "", "messages of the node that were lost, by reason, and the latest of them", "limit follow every", deadLetters},
		{"askcycles", "", "asks on the node that failed because actors would have waited for each other", "", askCycles},
		{"slowturns", "", "messages that took an actor of the node too long, and the latest stack", "", slowTurns},
		{"associations", "", "traffic between the node and each other one", "", associations},
		{"doctor", "", "present trouble and dangerous settings of each node; exits with 3 if there is something, or if a node wasn't examined", "", examine},
		{"diagnostics", "FILE", "write what is known about all nodes into a ZIP archive, without secrets", "", diagnostics},
		{"profile", "KIND FILE [SECONDS]", "record a profile of the node's process for go tool pprof: cpu, heap, goroutine, mutex or block; or a trace for go tool trace", "", profile},
		{"log show", "[PATH]", "the latest lines of the node's log: of the actor at PATH and those below it, or of all", "level limit follow", logShow},
		{"log level", "[LEVEL] [PATH]", "show the levels of the node's log, or change one: for the actor at PATH and those below it, or for all", "", logLevel},
		{"config defaults", "", "all settings of a configuration file, with their defaults and comments", "", defaults},
		{"config check", "FILE", "whether a node could start with a file and this environment; your own settings are unknown here", "flags", checkFile},
		{"config", "[PREFIX]", "the node's configuration", "", configuration},
		{"metrics", "[PREFIX]", "the node's metrics", "", metrics},
		{"health", "", "whether the node is alive and ready, and its present trouble; exits with 3 if it isn't alive or ready", "", health},
		{"member-status", "", "as in akka-cluster: the node's own status", "", printMembership(memberStatus)},
		{"leader", "", "as in akka-cluster: the leader", "", printMembership(leader)},
		{"unreachable", "", "as in akka-cluster: unreachable members", "", printMembership(unreachableNodes)},
		{"is-singleton", "", "as in akka-cluster: whether the node is the only member", "", printMembership(isSingleton)},
		{"is-available", "", "as in akka-cluster: whether the node is up", "", printMembership(isAvailable)},
		{"lighthouse", "", "run a member on which nothing else runs, so that others can join through it", nodeFlags, lighthouse},
		{"new", "NAME", "write a small service to begin with into a new folder; NAME may be the path of a module", "", create},
		{"vet", "[PACKAGE...]", "mistakes in Go code that uses Troupe, in ./... by default; exits with 3 if there are any", "", vetPackages},
		{"version", "", "the version of this program", "", version},
		{"completion", "SHELL", "a script that completes commands in a shell: bash, zsh or fish", "", completion},
		{"help", "[COMMAND]", "this text, or the flags of a command", "", nil},
	}
}

type options struct {
	node, token, tokenFile, certificate string
	member                              string
	timeout                             time.Duration
	json                                bool
	output                              string
	asAkka                              bool // use the output format of Akka's akka-cluster script

	yes, follow, all          bool
	senders, through          string
	sort, under, after, level string
	serviceFlags              string
	depth, limit, offset      int
	from, at, before          int
	every, within             time.Duration

	nodeOptions
}

// common names the flags that every command accepts.
const common = "node member token token-file certificate timeout json o"

// flagSet returns a flag set that defines the flags in the space-separated list names. Each flag is
// bound to a field of o, whose current value is the flag's default.
func (o *options) flagSet(names string) *flag.FlagSet {
	fs := flag.NewFlagSet("", flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	for name := range strings.FieldsSeq(names) {
		switch name {
		case "node":
			fs.StringVar(&o.node, name, o.node, "`address` of a node's management: host:port, a URL, or unix:/path for a socket. Or $TROUPE_NODE")
		case "member":
			fs.StringVar(&o.member, name, o.member, "`address` of another member, host:port in the cluster: the node answers for that one")
		case "token":
			fs.StringVar(&o.token, name, o.token, "the token of the management. Other users of this machine can see it; a file or $TROUPE_TOKEN is better")
		case "token-file":
			fs.StringVar(&o.tokenFile, name, o.tokenFile, "`file` with the token. Or $TROUPE_TOKEN_FILE")
		case "certificate":
			fs.StringVar(&o.certificate, name, o.certificate, "PEM `file` with your own certificate and its key, if the management takes it in place of a token")
		case "timeout":
			fs.Var((*setting.DurationFlag)(&o.timeout), name, "`duration` that a request may take; 10s by default")
		case "json":
			fs.Var((*setting.BoolFlag)(&o.json), name, "print JSON instead of a table")
		case "o":
			fs.StringVar(&o.output, name, o.output, "`format`: table, wide for a table with more columns, json, yaml, or name for only the names, which other commands take")
		case "follow":
			fs.Var((*setting.BoolFlag)(&o.follow), name, "keep printing new entries as they arrive")
		case "level":
			fs.StringVar(&o.level, name, o.level, "lowest `level`: trace, debug, info, warn or error; info by default")
		case "yes":
			fs.Var((*setting.BoolFlag)(&o.yes), name, "confirm it")
		case "all":
			fs.Var((*setting.BoolFlag)(&o.all), name, "all messages that wait")
		case "through":
			fs.StringVar(&o.through, name, o.through, "`offset` of the last message, as troupe outbox show prints it")
		case "senders":
			fs.StringVar(&o.senders, name, o.senders, "`type` of the senders, if the messages of several types wait")
		case "sort":
			fs.StringVar(&o.sort, name, o.sort, "`figure` to sort by, highest first: waiting, oldest, processed or restarts")
		case "under":
			fs.StringVar(&o.under, name, o.under, "`path` of an actor: only that one and those below it")
		case "after":
			fs.StringVar(&o.after, name, o.after, "`key` where the previous page ended")
		case "flags":
			fs.StringVar(&o.serviceFlags, name, o.serviceFlags, "the node's built-in `flags`, with spaces between them: '-secret FILE -plaintext'")
		case "from":
			fs.IntVar(&o.from, name, o.from, "`number` of the first event")
		case "at":
			fs.IntVar(&o.at, name, o.at, "`number` of an event: show the state after it, and the events up to it")
		case "before":
			fs.IntVar(&o.before, name, o.before, "`number` of an event: show the events before it")
		case "every":
			fs.Var((*setting.DurationFlag)(&o.every), name, "`time` between two refreshes; 2s by default")
		case "within":
			fs.Var((*setting.DurationFlag)(&o.within), name, "`time` to wait; 1m by default")
		case "depth":
			fs.IntVar(&o.depth, name, o.depth, "`number` of levels; 0 means all")
		case "limit":
			fs.IntVar(&o.limit, name, o.limit, "`number` of lines, 1000 at most")
		case "offset":
			fs.IntVar(&o.offset, name, o.offset, "`number` of actors to skip")
		default:
			o.define(fs, name)
		}
	}
	return fs
}

// execute parses the command line args and runs the command. Flags may be mixed with the command's
// arguments, and the common flags may also precede the command's name.
func execute(sh shell, args []string) error {
	o := options{
		node: cmp.Or(sh.getenv("TROUPE_NODE"), "127.0.0.1:8558"), timeout: 10 * time.Second,
		sort: "waiting", level: "info", limit: 20, every: 2 * time.Second, within: time.Minute,
	}
	first := o.flagSet(common)
	if err := first.Parse(args); errors.Is(err, flag.ErrHelp) {
		return help(sh.out, nil)
	} else if err != nil {
		return usage("%w; see troupe help", err)
	}
	words := first.Args()
	if len(words) > 0 && words[0] == completeWord {
		_, err := fmt.Fprintln(sh.out, strings.Join(candidates(words[1:]), "\n"))
		return err
	}
	cmd, rest, err := find(words)
	if len(words) == 2 && slices.Contains([]string{"-h", "-help", "--help"}, words[1]) {
		return help(sh.out, words[:1])
	}
	if err != nil {
		return err
	}
	if cmd.run == nil {
		return help(sh.out, rest)
	}
	own := o.flagSet(common + " " + cmd.flags)
	rest, err = interspersed(own, rest)
	own.Visit(func(f *flag.Flag) { o.plaintextIsSet = o.plaintextIsSet || f.Name == "plaintext" })
	if errors.Is(err, flag.ErrHelp) {
		return help(sh.out, strings.Fields(cmd.name))
	}
	if err != nil {
		return usage("%s: %w; see troupe help %s", cmd.name, err, cmd.name)
	}
	if least, most := cmd.arguments(); len(rest) < least || len(rest) > most && !strings.HasSuffix(cmd.args, "...]") {
		return usage("want: %s", cmd)
	}
	if err := o.checkOutput(); err != nil {
		return err
	}
	o.asAkka = aliases[words[0]] != "" && o.output == "" && !o.json
	c, err := newCall(sh, o)
	if err != nil {
		return err
	}
	return cmd.run(c, rest)
}

// interspersed parses args, in which flags and positional arguments may be mixed, and returns the
// positional arguments.
func interspersed(fs *flag.FlagSet, args []string) (rest []string, err error) {
	for {
		if err := fs.Parse(args); err != nil {
			return nil, err
		}
		if fs.NArg() == 0 {
			return rest, nil
		}
		rest, args = append(rest, fs.Arg(0)), fs.Args()[1:]
	}
}

func (c command) String() string { return strings.TrimSpace("troupe " + c.name + " " + c.args) }

// arguments returns the minimum and maximum number of positional arguments of c. A repeatable
// argument counts as one.
func (c command) arguments() (least, most int) {
	for name := range strings.FieldsSeq(c.args) {
		most++
		if name[0] != '[' {
			least++
		}
	}
	return least, most
}

// find returns the command whose name is at the start of words, and the remaining words.
func find(words []string) (cmd command, rest []string, err error) {
	if len(words) == 0 {
		return command{}, nil, usage("no command; see troupe help")
	}
	words = expandAlias(words)
	var group []string
	for _, c := range commands() {
		name := strings.Fields(c.name)
		if name[0] != words[0] {
			continue
		}
		if len(name) == 1 {
			return c, words[1:], nil
		}
		if len(words) > 1 && name[1] == words[1] {
			return c, words[2:], nil
		}
		group = append(group, name[1])
	}
	if group != nil {
		return command{}, nil, usage("%s what? Choose %s", words[0], strings.Join(group, ", "))
	}
	return command{}, nil, usage("unknown command %q; see troupe help", words[0])
}

func help(w io.Writer, words []string) error {
	if len(words) > 0 {
		cmd, _, err := find(words)
		if group := groupOf(words); err != nil && group.lines != nil {
			return group.print(w)
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "%s\n\n%s\n", cmd, cmd.about)
		return describe(w, cmd.flags)
	}
	fmt.Fprint(w, "troupe [flags] COMMAND [flags] [arguments]\n\n")
	var t table
	for _, c := range commands() {
		t.add(strings.TrimSpace(c.name+" "+c.args), c.about)
	}
	if err := t.print(w); err != nil {
		return err
	}
	return describe(w, common)
}

// groupOf returns a help table of the commands in the group words[0], such as "cluster". The table
// is empty unless words has exactly one element.
func groupOf(words []string) (t table) {
	for _, c := range commands() {
		if len(words) == 1 && strings.HasPrefix(c.name, words[0]+" ") {
			t.add(c, c.about)
		}
	}
	return t
}

func describe(w io.Writer, names string) error {
	if names == "" {
		return nil
	}
	var t table
	(&options{}).flagSet(names).VisitAll(func(f *flag.Flag) {
		value, about := flag.UnquoteUsage(f)
		t.add(strings.TrimSpace("-"+f.Name+" "+value), about)
	})
	fmt.Fprintln(w)
	return t.print(w)
}
