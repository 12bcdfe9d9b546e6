package outboxtest

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// Dispatch extends [Bank] with two entity types: "trip", which is event-sourced, sets reminders and
// sends fares to accounts, and "driver", which is a durable state.
type Dispatch struct {
	Bank
	// Trips and Drivers give access to the two entity types through the node that was set up last.
	Trips   *troupe.Entities[TripCommand]
	Drivers *troupe.Entities[Rename]
}

type (
	// TripCommand is a command of a trip.
	TripCommand interface{ isTripCommand() }
	// Request starts a trip and sets the reminder "no-driver", which is due after Patience (one
	// hour if zero). PIN is stored, but omitted from the JSON form of the event and the state.
	Request struct {
		actor.Returns[struct{}]
		Rider, PIN string
		Patience   time.Duration
	}
	// Drive adds to the distance of a trip.
	Drive struct {
		actor.Returns[struct{}]
		Metres int64
	}
	// Charge sends a fare to the rider's account.
	Charge struct {
		actor.Returns[struct{}]
		Fare int
	}
	// Forget deletes a trip.
	Forget struct{ actor.Returns[struct{}] }
	// Rename replaces the state of a driver.
	Rename struct {
		actor.Returns[struct{}]
		Name string
	}
	overdue struct{ reminder.Delivery }

	requested struct {
		Rider string
		PIN   string `json:"-" msgpack:"pin"`
	}
	driven  struct{ Metres int64 }
	charged struct{ Fare int }

	trip struct {
		Rider  string
		PIN    string `json:"-" msgpack:"pin"`
		Metres int64
		Fare   int
	}
	driver struct{ Name string }
)

func (Request) isTripCommand() {}
func (Drive) isTripCommand()   {}
func (Charge) isTripCommand()  {}
func (Forget) isTripCommand()  {}
func (overdue) isTripCommand() {}

type trips struct {
	persistence.Effects[trip, any]
	accounts persistence.Outbox[command]
}

func (trips) Evolve(t trip, event any) trip {
	switch e := event.(type) {
	case requested:
		t.Rider, t.PIN = e.Rider, e.PIN
	case driven:
		t.Metres += e.Metres
	case charged:
		t.Fare += e.Fare
	}
	return t
}

func (b trips) Decide(t trip, c TripCommand) persistence.Effect[trip, any] {
	switch c := c.(type) {
	case Request:
		wait := persistence.Reminder{Name: "no-driver", After: cmp.Or(c.Patience, time.Hour), Value: driver{c.PIN}}
		return persistence.Reply(b.Persist(requested{c.Rider, c.PIN}).Remind(wait), c, struct{}{})
	case Drive:
		return persistence.Reply(b.Persist(driven{c.Metres}), c, struct{}{})
	case Charge:
		return persistence.Reply(b.Persist(charged{c.Fare}).Send(b.accounts.To(t.Rider, book{c.Fare})), c, struct{}{})
	case Forget:
		return persistence.Reply(b.Delete(), c, struct{}{})
	}
	return b.Refuse(errors.New("no driver is free"))
}

type drivers struct {
	persistence.StateEffects[driver]
}

func (b drivers) Decide(_ driver, c Rename) persistence.Effect[driver, driver] {
	return persistence.Reply(b.Persist(driver{c.Name}), c, struct{}{})
}

// Setup starts the entity types of d, including those of its bank, on n.
func (d *Dispatch) Setup(n *troupe.Node) error {
	registered := n.Register(troupe.Named[Request]("trip.Request.v1"), troupe.Named[Drive]("trip.Drive.v1"), troupe.Named[Charge]("trip.Charge.v1"),
		troupe.Named[Forget]("trip.Forget.v1"), troupe.Named[overdue]("trip.Overdue.v1"), troupe.Named[requested]("trip.Requested.v1"),
		troupe.Named[driven]("trip.Driven.v1"), troupe.Named[charged]("trip.Charged.v1"),
		troupe.Named[Rename]("driver.Rename.v1"), troupe.Named[driver]("driver.State.v1"))
	accounts, sends := troupe.Outbox[command](n, "trip", "account")
	_, reminds := troupe.Reminders(n, "trip", func(d reminder.Delivery) TripCommand { return overdue{d} })
	err := errors.Join(registered, sends, reminds, d.Bank.Setup(n))
	if err != nil {
		return err
	}
	var tripConfig troupe.EntityConfig[trip, TripCommand]
	var driverConfig troupe.EntityConfig[driver, Rename]
	tripConfig.Persistence.Journal, driverConfig.Persistence.Journal = d.Journal, d.Journal
	if n.HasRole(Role) {
		tripConfig.Sharding.Role, driverConfig.Sharding.Role = Role, Role
	}
	if d.Trips, err = troupe.EventSourced[trip, TripCommand, any](n, "trip", trips{accounts: accounts}, tripConfig); err != nil {
		return err
	}
	d.Drivers, err = troupe.DurableState[driver, Rename](n, "driver", drivers{}, driverConfig)
	return err
}

// OpenDispatch starts a [Dispatch] and a receptionist on each of nodes. All nodes share store.
func OpenDispatch(store *persistence.Memory, nodes ...*cluster.Cluster) (*Dispatch, error) {
	d, backend := &Dispatch{}, troupe.Backend{Store: store, Reminders: &reminder.Memory{}}
	for _, cl := range nodes {
		if _, err := troupe.Attach(cl, backend, troupe.Settings{}, d.Setup); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// Run sends commands to the trip with the given id, waiting for each reply before it sends the
// next.
func (d *Dispatch) Run(ctx context.Context, id string, commands ...TripCommand) error {
	for _, c := range commands {
		if _, err := actor.AskAs[struct{}](ctx, d.Trips.Ref(id).PID(), any(c)); err != nil {
			return err
		}
	}
	return nil
}
