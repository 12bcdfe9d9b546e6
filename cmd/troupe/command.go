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
		{"cluster status", "", "show the members by status, the leader and the oldest; exits with 3 if a member is unreachable", "", clusterStatus},
		{"cluster members", "", "list every member with its roles", "", clusterMembers},
		{"cluster join", "ADDRESS", "make the node join the cluster of the node at ADDRESS", "", clusterJoin},
		{"cluster leave", "ADDRESS", "make a member leave gracefully, which stops it", "yes", clusterLeave},
		{"cluster down", "ADDRESS", "declare a member permanently dead", "yes", clusterDown},
		{"cluster down-unreachable", "", "declare all unreachable members permanently dead", "yes", clusterDownUnreachable},
		{"cluster wait", "MEMBERS", "wait until that many members are up and can reach each other; exits with 3 if that takes too long", "within", clusterWait},
		{"cluster prepare-shutdown", "", "keep shards and singletons from moving, before all nodes are stopped", "yes", clusterPrepare},
		{"cluster forget-zone", "ZONE", "declare all members of an unreachable zone permanently dead; ask a node of another zone", "yes", clusterForgetZone},
		{"cluster events", "[TYPE]", "print cluster events as they happen; TYPE is MemberEvent, ReachabilityEvent or one specific event type", "", clusterEvents},
		{"cluster history", "", "list the latest cluster events that the node has seen", "limit", clusterHistory},
		{"shard list", "", "list the entity types, and how many entities of each the node hosts", "", shardList},
		{"shard show", "TYPE", "show which nodes host the shards of a type", "", shardShow},
		{"shard why", "TYPE", "explain why each shard of a type is on its current node", "", shardWhy},
		{"shard backups", "TYPE", "show which hosts hold the copies of a type's shards, and why a shard has no copy", "", shardBackups},
		{"shard locate", "TYPE ID", "show the shard and the host of an entity", "", shardLocate},
		{"shard ask", "TYPE ID MESSAGE [JSON]", "send a message to an entity, and show its answer; MESSAGE is the name under which your program has registered its type", "", shardAsk},
		{"shard stop", "TYPE ID", "stop an entity after the message that it is handling; the next message starts it again", "yes", shardStop},
		{"shard busiest", "", "list the node's entities and shards that handle the most messages, and the entities with the most waiting ones", "", shardBusiest},
		{"shard move", "TYPE SHARD ADDRESS", "move a shard to the member at ADDRESS, which keeps it for an hour", "", shardMove},
		{"shard drain", "TYPE", "move all shards of a type away from the node, which accepts no shards of that type until shard resume", "", shardDrain},
		{"shard resume", "TYPE", "let the node host shards again", "", shardResume},
		{"shard verify", "TYPE", "compare the store of remembered entities with the running entities of all nodes; exits with 3 if they differ. Reads the whole store: a large one needs a longer -timeout", "", shardVerify},
		{"shard rebuild", "TYPE", "rewrite the store of remembered entities to match the running entities", "yes", shardRebuild},
		{"entity show", "TYPE [ID]", "show an entity's host, state, reminders, stuck messages and latest events; instead of TYPE and ID, you can pass a name such as trip/42, or a path", "at before limit", entityShow},
		{"singleton list", "", "list the singletons that the node knows, and where each runs", "", singletonList},
		{"ddata list", "", "list the instances of distributed data on the node", "", ddataList},
		{"ddata keys", "DATA [PREFIX]", "list the keys of DATA, with their types and sizes", "after limit", ddataKeys},
		{"ddata get", "DATA KEY", "show the value of a key", "", ddataGet},
		{"service list", "", "list the receptionist's service keys, and the first few actors of each", "after limit", serviceList},
		{"pubsub list", "", "list the topics that have subscribers", "after limit", topicList},
		{"pubsub publish", "TOPIC MESSAGE [JSON]", "publish a message to a topic", "", topicPublish},
		{"persistence list", "[PREFIX]", "list the persistence ids in the journal", "after limit", persistenceList},
		{"persistence events", "ID", "show the latest stored events of a persistence id, or the events starting at -from", "from limit", persistenceEvents},
		{"persistence verify", "[PREFIX]", "check the stored events and suggest repairs; exits with 3 if it finds a problem. Reads all events: a large journal needs a longer -timeout", "limit", persistenceVerify},
		{"lease list", "", "list the leases that the node holds or waits for", "", leaseList},
		{"projection list", "", "list the projections of all nodes, with their progress", "", projectionList},
		{"projection pause", "NAME", "pause a projection, so that it handles no events until it is resumed", "", projectionPause},
		{"projection resume", "NAME", "resume a paused or stopped projection", "", projectionResume},
		{"projection rewind", "NAME OFFSET", "handle all events after OFFSET again; 0.0 is the beginning", "yes", projectionRewind},
		{"projection skip", "NAME ID SEQ", "skip the event on which a projection is failing: event SEQ of the persistence id ID", "yes", projectionSkip},
		{"feed list", "", "list the feed partitions of all nodes, with their lag and errors", "", feedList},
		{"feed resume", "NAME PARTITION", "retry a stopped partition, such as payments/3", "", feedResume},
		{"feed skip", "NAME PARTITION OFFSET", "skip the record at which a partition has stopped or stalled", "yes", feedSkip},
		{"outbox list", "", "show the backlog of durable messages by sender type, and the stuck receivers", "", outboxList},
		{"outbox show", "RECEIVER [ID]", "list the oldest pending messages for a receiver, such as account/42 or account 42", "senders", outboxShow},
		{"outbox refused", "", "list the latest durable messages without IfRefused that their receivers have refused", "", outboxRefused},
		{"outbox retry", "RECEIVER [ID]", "send a stuck receiver its next message now, and show the outcome", "senders", outboxRetry},
		{"outbox reject", "RECEIVER [ID]", "make a stuck receiver refuse its first waiting message, or several, without handling it", "senders through all yes", outboxReject},
		{"saga types", "", "list the saga types, how many sagas are parked, and the use of each limit", "", sagaTypes},
		{"saga list", "TYPE [STATUS]", "list the sagas of all nodes; STATUS is running, waiting, compensating, parked, completed or compensated", "after limit", sagaList},
		{"saga show", "TYPE ID", "show one saga, with its state and its latest events", "", sagaShow},
		{"saga retry", "TYPE ID", "retry the step at which a saga is parked, and reset its count of attempts", "", sagaRetry},
		{"saga skip", "TYPE ID STEP", "continue a parked saga after STEP, which you have dealt with by other means", "yes", sagaSkip},
		{"saga compensate", "TYPE ID", "compensate the steps of a parked saga, once you know that its last step had no effect", "yes", sagaCompensate},
		{"saga cancel", "TYPE ID [REASON]", "compensate the steps of a saga that hasn't completed", "yes", sagaCancel},
		{"saga delete", "TYPE ID", "delete the events of a completed or compensated saga", "yes", sagaDelete},
	}
}

func nodeCommands() []command {
	return []command{
		{"actor list", "", "list the node's actors, by default those with the most queued messages first", "sort under limit", actorList},
		{"actor tree", "", "show the node's actors as a tree", "under depth limit offset", actorTree},
		{"actor show", "PATH", "show one actor, including the result of its Inspect method", "", actorShow},
		{"actor ask", "PATH MESSAGE [JSON]", "send a message to an actor, and show its answer; MESSAGE is the name under which your program has registered its type", "", actorAsk},
		{"actor stop", "PATH", "stop an actor after the message that it is handling", "yes", actorStop},
		{"top", "", "show a live view of all nodes and one node's busiest actors; prints once if the output isn't a terminal", "sort every", top},
		{"deadletters", "", "count and explain the node's dead letters by reason, and list the latest", "limit follow every", deadLetters},
		{"askcycles", "", "list the node's asks that failed because actors would have waited for each other", "", askCycles},
		{"slowturns", "", "list the messages that the node's actors took too long to handle, and the latest stack trace", "", slowTurns},
		{"associations", "", "show the traffic between the node and each peer", "", associations},
		{"doctor", "", "check each node for current problems and dangerous settings; exits with 3 if there are findings, or if a node wasn't examined", "", examine},
		{"diagnostics", "FILE", "write diagnostic data from all nodes into a ZIP archive, without secrets", "", diagnostics},
		{"profile", "KIND FILE [SECONDS]", "record a profile of the node's process for go tool pprof: cpu, heap, goroutine, mutex or block; or a trace for go tool trace", "", profile},
		{"log show", "[PATH]", "show the node's latest log lines; PATH selects one actor and its descendants", "level limit follow", logShow},
		{"log level", "[LEVEL] [PATH]", "show the node's log levels, or set LEVEL for the whole node or for the actor at PATH and its descendants", "", logLevel},
		{"config defaults", "", "print all settings of a configuration file, with their defaults and comments", "", defaults},
		{"config check", "FILE", "check whether a node could start with FILE and the current environment; knows only Troupe's settings, not your application's", "flags", checkFile},
		{"config", "[PREFIX]", "show the node's configuration", "", configuration},
		{"metrics", "[PREFIX]", "show the node's metrics", "", metrics},
		{"health", "", "show whether the node is alive and ready, and its current problems; exits with 3 if it isn't alive or ready", "", health},
		{"member-status", "", "as in akka-cluster: the node's own status", "", printMembership(memberStatus)},
		{"leader", "", "as in akka-cluster: the leader", "", printMembership(leader)},
		{"unreachable", "", "as in akka-cluster: unreachable members", "", printMembership(unreachableNodes)},
		{"is-singleton", "", "as in akka-cluster: whether the node is the only member", "", printMembership(isSingleton)},
		{"is-available", "", "as in akka-cluster: whether the node is up", "", printMembership(isAvailable)},
		{"lighthouse", "", "run a member on which nothing else runs, so that others can join through it", nodeFlags, lighthouse},
		{"new", "NAME", "generate a starter service in a new folder; NAME may be a module path", "", create},
		{"vet", "[PACKAGE...]", "find mistakes in Go code that uses Troupe, in ./... by default; exits with 3 if there are any", "", vetPackages},
		{"version", "", "print the version of this program", "", version},
		{"completion", "SHELL", "print a completion script for a shell: bash, zsh or fish", "", completion},
		{"help", "[COMMAND]", "list the commands, or the flags of one command", "", nil},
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
			fs.StringVar(&o.node, name, o.node, "`address` of a node's management server: host:port, a URL, or unix:/path for a socket; overrides $TROUPE_NODE")
		case "member":
			fs.StringVar(&o.member, name, o.member, "`address` (cluster host:port) of another member, to which the node forwards the request")
		case "token":
			fs.StringVar(&o.token, name, o.token, "the management token. Other users of this machine can see flags, so prefer -token-file or $TROUPE_TOKEN")
		case "token-file":
			fs.StringVar(&o.tokenFile, name, o.tokenFile, "`file` that contains the management token; can also be set with $TROUPE_TOKEN_FILE")
		case "certificate":
			fs.StringVar(&o.certificate, name, o.certificate, "PEM `file` with a client certificate and its key, if the management server accepts certificates instead of a token")
		case "timeout":
			fs.Var((*setting.DurationFlag)(&o.timeout), name, "`duration` that a request may take; 10s by default")
		case "json":
			fs.Var((*setting.BoolFlag)(&o.json), name, "print JSON instead of a table")
		case "o":
			fs.StringVar(&o.output, name, o.output, "`format`: table, wide (more columns), json, yaml, or name (only the names, as input for other commands)")
		case "follow":
			fs.Var((*setting.BoolFlag)(&o.follow), name, "keep printing new entries as they arrive")
		case "level":
			fs.StringVar(&o.level, name, o.level, "lowest `level`: trace, debug, info, warn or error; info by default")
		case "yes":
			fs.Var((*setting.BoolFlag)(&o.yes), name, "confirm the operation")
		case "all":
			fs.Var((*setting.BoolFlag)(&o.all), name, "reject all of the receiver's pending messages")
		case "through":
			fs.StringVar(&o.through, name, o.through, "`offset` of the last message to reject, as troupe outbox show prints it")
		case "senders":
			fs.StringVar(&o.senders, name, o.senders, "`type` of the senders, if messages from several entity types are pending")
		case "sort":
			fs.StringVar(&o.sort, name, o.sort, "`figure` to sort by, highest first: waiting, oldest, processed or restarts")
		case "under":
			fs.StringVar(&o.under, name, o.under, "`path` of an actor: show only that actor and its descendants")
		case "after":
			fs.StringVar(&o.after, name, o.after, "`key` where the previous page ended")
		case "flags":
			fs.StringVar(&o.serviceFlags, name, o.serviceFlags, "built-in `flags` that the node would start with, separated by spaces: '-secret FILE -roles web'")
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
