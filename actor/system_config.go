package actor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/ops/logging"
	"github.com/troupe-go/troupe/internal/wire"
)

// Config configures a system. The zero value is suitable for production. [NewSystem] returns an
// error for invalid values. Negative numbers are invalid unless the field's documentation gives
// them a meaning.
type Config struct {
	// AskTimeout is how long an ask waits if its context has no deadline. Default 5 s.
	// Higher values hide slow actors for longer; lower ones give up on them sooner.
	AskTimeout time.Duration
	// StopTimeout is how long [System.Stop] waits for actors to stop. Default 10 s. It
	// bounds the shutdown if a Receive or PostStop blocks.
	StopTimeout time.Duration
	// StopBudget is the total time that a graceful shutdown may take, such as the process's grace
	// period. Shutdown phases and message transfers are cut short so that the node can leave its
	// cluster and close its stores within that time, and [System.Stop] reports the work that was
	// cut off. Default 0: each phase has its full timeout, and a transfer extends its phase by
	// about two minutes at most. The workers of troupe.Workers may spend half of the budget on a
	// backlog, or about 20 s without a budget.
	StopBudget time.Duration
	// Shutdown changes phases of the coordinated shutdown or adds new ones.
	Shutdown map[Phase]PhaseConfig
	// TurnMax is how many messages an actor handles at most before other actors get to
	// run. Default 2048. Lower values make actors alternate more often and reduce
	// throughput.
	TurnMax int
	// SlowTurn is how long an actor may take for a message before that is logged and published as
	// a [SlowTurn]. Default 1 s; a negative value turns this off. Lower values find more
	// handlers that block, but also report those that are just busy. It only works with
	// the system's own executor.
	SlowTurn time.Duration
	// MailboxBytes is the limit for the total size of the messages that wait in mailboxes, stashes
	// and the buffers of Troupe's components, in bytes. No queue may hold more bytes than remain
	// free for the others, so a single queue can use at most half of the limit. Further messages
	// for that queue become dead letters with the reason [DropOverBudget]; the runtime's own
	// messages are never refused. Size estimates don't follow pointers; see [Sizer]. A higher value
	// lets slow actors fall further behind before messages are lost.
	//
	// By default the size of the live heap is used instead. Refusals begin when the live heap
	// reaches 67 % of the memory limit (GOMEMLIMIT; see Memory), and affect the queues with the
	// largest backlogs first. With a memory limit below 192 MiB, a queue may refuse messages
	// earlier, but not before its backlog occupies 40 % of that limit. If the process has no memory
	// limit either, or if MailboxBytes is negative, there is no limit.
	MailboxBytes int64
	// TenantKey is the key of the [Metadata] that names the tenant of a request. Under overload,
	// the asks of the tenants that send the most are then refused first, and a tenant within its
	// fair share is still served. Requests without the key count as one tenant. Default empty:
	// refusals don't depend on the sender.
	TenantKey string
	// MessageAges records when messages arrive, for ActorInfo.Oldest. It costs some 100 ns
	// a message.
	MessageAges bool
	// ProfileLabels labels CPU and goroutine profiles with "actor", the type of the
	// running actor. It costs some 200 ns a turn.
	ProfileLabels bool
	// Logger receives the log of the system and its actors. It is a *slog.Logger, a
	// *zerolog.Logger or a zerolog.Logger; any other type is an error. Default:
	// human-readable lines on standard error from level info up, in colour on a terminal.
	Logger any
	// LogJSON makes the default logger write JSON, for programs that collect logs. Default
	// false. It has no effect on a Logger.
	LogJSON bool
	// LogLevels are the initial log levels by path: "/user/shop" covers that actor and
	// its descendants, and "/" covers everything. Default: the level of the
	// Logger. [System.SetLogLevel] changes them later.
	LogLevels map[string]zerolog.Level
	// Registry holds the types that can be encoded for other nodes and for stores. Default: a new
	// one.
	Registry *codec.Registry

	// Tracer creates spans in a tracing library for messages that carry a trace; see
	// telemetry/otel. Default nil: none. It isn't called for the handling of messages without a
	// trace.
	Tracer Tracer
	// Clock is the system's source of time. Default: the machine's clock.
	Clock Clock
	// Memory tells the system how much memory it has. Default: what Go's runtime reports
	// for the process, with GOMEMLIMIT as the limit.
	Memory Memory
	// Executor runs the system's actors. Default: the system makes its own.
	Executor Executor
	// Seed determines the system's random choices. 0 means an unpredictable seed.
	Seed uint64
	// UID is the number that identifies this run (incarnation) of the system. 0 means a random
	// number. Set it only if runs have to be repeatable.
	UID uint64

	observer *observer // set by the test kits, with access.Observe; may be nil
}

// Validate returns an error that names the first invalid field. [NewSystem] calls it.
func (c Config) Validate() error {
	for _, dependency := range []struct {
		name string
		v    any
	}{{"Clock", c.Clock}, {"Executor", c.Executor}, {"Memory", c.Memory}, {"Tracer", c.Tracer}} {
		if dependency.v != nil && isNil(dependency.v) {
			return fmt.Errorf("Config.%s is a nil %T: leave it out for the default", dependency.name, dependency.v)
		}
	}
	if c.TenantKey != "" && !wire.IsMetadataKey(c.TenantKey) {
		return fmt.Errorf("Config.TenantKey: %w", wire.CheckMetadataKey(c.TenantKey))
	}
	if err := logging.CheckLogger(c.Logger); err != nil {
		return err
	}
	if err := logging.CheckLevels(c.LogLevels); err != nil {
		return err
	}
	if _, err := phaseOrder(c.Shutdown); err != nil {
		return err
	}
	return notNegative(length("Config.AskTimeout", c.AskTimeout), length("Config.StopTimeout", c.StopTimeout),
		length("Config.StopBudget", c.StopBudget), setting{"Config.TurnMax", int64(c.TurnMax)})
}

func (c Config) withDefaults() Config {
	c.AskTimeout = cmp.Or(c.AskTimeout, 5*time.Second)
	c.StopTimeout = cmp.Or(c.StopTimeout, 10*time.Second)
	c.SlowTurn = cmp.Or(c.SlowTurn, time.Second)
	c.TurnMax = cmp.Or(c.TurnMax, 2048)
	if c.Memory == nil {
		c.Memory = &processMemory{}
	}
	if c.Clock == nil {
		c.Clock = realClock{}
	}
	if c.Registry == nil {
		c.Registry = codec.NewRegistry()
	}
	for c.UID == 0 {
		c.UID = unpredictable()
	}
	return c
}
