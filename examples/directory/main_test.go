package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// directory is the service in the simulator. It fails the test as soon as the journal has two users
// with one address.
type directory struct {
	*troupetest.Simulation
	w      *simtest.World
	nodes  []*simtest.Node
	scope  codec.Scope
	emails map[string]string // stored address of each user, by persistence id
	writes int               // number of appends by users and addresses
}

func simulate(w *simtest.World, size int) *directory {
	d := &directory{w: w, emails: map[string]string{}}
	d.Simulation = troupetest.Simulate(w, func(n *troupe.Node) error {
		d.scope = n.System().Scope()
		return setup(n)
	}, troupetest.Config{Driver: sqlite.Driver{}})
	w.OnAppend(d.check)
	d.nodes = d.Fleet(size)
	w.Until("the cluster has formed", time.Minute, w.AllUp(d.nodes...))
	return d
}

func (d *directory) check(a simtest.Appended) {
	if kind := persistence.KindOf(a.ID); len(a.Events) > 0 && (kind == "user" || kind == "address") {
		d.writes++
	}
	for _, e := range a.Events {
		if e.Name != "directory.User.v1" {
			continue
		}
		user, err := d.scope.Registry.Decode(d.scope, e.Name, e.Payload)
		require.NoError(d.w.T(), err)
		email := user.(User).Email
		for other, held := range d.emails {
			if other != a.ID && held == email && email != "" {
				d.w.Failf("%s and %s both hold %s", a.ID, other, email)
			}
		}
		d.emails[a.ID] = email
	}
}

func update(team, email string) string { return fmt.Sprintf(`{"team":%q,"email":%q}`, team, email) }

func (d *directory) put(user, team, email string) int {
	return d.Request(d.nodes[0], "PUT", "/users/"+user, update(team, email)).Status
}

// expect lets pending work finish, and then checks the bodies of responses. Its arguments alternate
// between a path and a body.
func (d *directory) expect(pathsAndBodies ...string) {
	d.w.Run(30 * time.Second)
	for i := 0; i < len(pathsAndBodies); i += 2 {
		require.Equal(d.w.T(), pathsAndBodies[i+1], d.Request(d.nodes[0], "GET", pathsAndBodies[i], "").Body)
	}
}

func TestUsersAreFoundAndAddressesChangeHands(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		d := simulate(w, 1)
		require.Equal(w.T(), http.StatusUnprocessableEntity, d.put("ada", "red", "nonsense"))
		require.Equal(w.T(), http.StatusAccepted, d.put("ada", "red", "a@example.com"))
		d.expect("/holder?email=A@example.com", `"ada"`)

		d.put("bert", "red", " Bert <A@Example.com>")
		d.expect("/users/bert", `{"team":"red","email":"","taken":"a@example.com"}`,
			"/teams/red", `["ada","bert"]`, "/teams/red?after=ada", `["bert"]`)

		d.put("ada", "blue", "b@example.com")
		d.expect("/teams/red", `["bert"]`, "/teams/blue", `["ada"]`)
		d.put("bert", "red", "a@example.com")
		d.expect("/users/bert", `{"team":"red","email":"a@example.com"}`, "/holder?email=a@example.com", `"bert"`)
	})
}

// A change takes four writes: the user's claim, the grant, the user's switch, and the release.
func TestAChangeCompletesAfterACrashAtEachStep(t *testing.T) {
	for step := 1; step <= 3; step++ {
		t.Run(fmt.Sprint("after write ", step), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				d := simulate(w, 1)
				d.put("ada", "red", "old@example.com")
				d.expect("/holder?email=old@example.com", `"ada"`)

				crashAt, node := d.writes+step, d.Node(d.nodes[0])
				d.nodes[0].Go(func() {
					troupetest.Request(node.Context(), node, "PUT", "/users/ada", update("red", "new@example.com"))
				})
				w.Until("the step is stored", time.Minute, func() string {
					if d.writes < crashAt {
						return "not yet"
					}
					return ""
				})
				w.Crash(d.nodes[0])
				w.Run(time.Second)
				require.Equal(w.T(), crashAt, d.writes, "the crash has interrupted the change")
				w.Restart(d.nodes[0])
				w.Until("the node is up again", time.Minute, w.AllUp(d.nodes...))

				d.expect("/users/ada", `{"team":"red","email":"new@example.com"}`, "/holder?email=new@example.com", `"ada"`)
				require.Equal(w.T(), http.StatusNotFound, d.Request(d.nodes[0], "GET", "/holder?email=old@example.com", "").Status)
			})
		})
	}
}

func TestCompetingUsersLeaveNoAddressReservedUnderFaults(t *testing.T) {
	simtest.Run(t, 3, func(w *simtest.World) {
		const users, addresses, chaos = 4, 6, 40 * time.Second
		d := simulate(w, 3)
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		done := w.Load(simtest.Load{Rate: 10, For: chaos}, func(c *simtest.Client) {
			email := fmt.Sprint(c.Rand().IntN(addresses), "@example.com")
			_, _ = d.Call(c, "PUT", fmt.Sprint("/users/", c.Rand().IntN(users)), update("red", email))
		})
		w.Chaos(chaos)
		w.Until("the clients have finished", time.Minute, done)
		w.Until("all nodes are up again", 3*time.Minute, w.AllUp(d.nodes...))
		w.Run(time.Minute)

		held, reserved := map[string]string{}, map[string]string{}
		for i := range users {
			var u User
			require.NoError(w.T(), json.Unmarshal([]byte(d.Request(d.nodes[0], "GET", fmt.Sprint("/users/", i), "").Body), &u))
			require.Empty(w.T(), u.Pending)
			if u.Email != "" {
				held[u.Email] = fmt.Sprintf(`"%d"`, i)
			}
		}
		for i := range addresses {
			email := fmt.Sprint(i, "@example.com")
			if got := d.Request(d.nodes[0], "GET", "/holder?email="+email, ""); got.Status != http.StatusNotFound {
				reserved[email] = got.Body
			}
		}
		require.NotEmpty(w.T(), held)
		require.Equal(w.T(), held, reserved)
	})
}
