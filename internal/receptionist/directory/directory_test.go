package directory

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/testkit"
)

type price struct{ Cents int }

// Nodes exchange these texts, so they must stay the same from version to version.
func TestEncodingsArePinned(t *testing.T) {
	reg := codec.NewRegistry()
	unregistered := NewKey(reg, Service, "board", reflect.TypeFor[*price]())
	require.NoError(t, codec.Register[price](reg, "shop.Price.v1"))
	topic := NewKey(reg, Topic, "all prices", reflect.TypeFor[price]())
	for _, c := range []struct {
		key           Key
		text, encoded string
	}{
		{topic, "topic all prices directory.price", `2 "topic" "all prices" "" "shop.Price.v1" "directory.price" ""`},
		{topic.InGroup(`mail "1"`), `group "mail \"1\"" topic all prices directory.price`, `2 "group" "all prices" "mail \"1\"" "shop.Price.v1" "directory.price" ""`},
		{unregistered, "service board *directory.price", `2 "service" "board" "" "" "*directory.price" "github.com/troupe-go/troupe/internal/receptionist/directory"`},
		{NewKey(reg, Topic, "a {", reflect.TypeFor[map[string]any]()), "topic a { map[string]interface {}", `2 "topic" "a {" "" "" "map[string]interface {}" ""`},
	} {
		require.Equal(t, c.text, c.key.Text())
		require.Equal(t, Key{c.key.Address, Type{Short: c.key.Type.Short}}, ParseText(c.text))
		require.Equal(t, c.encoded, c.key.Encode())
		decoded, ok := Decode(c.encoded + ` "a later field"`)
		require.True(t, ok)
		require.Equal(t, Key{c.key.Address, c.key.Type.portable()}, decoded)
		require.Equal(t, c.encoded+" #2s", RelayKey(c.encoded, 100))
		require.EqualValues(t, 100, publisherOf(RelayKey(c.encoded, 100)))
		require.Zero(t, publisherOf(c.encoded))
	}
}

func FuzzKeys(f *testing.F) {
	for _, seed := range []string{"", "k", "service k", "topic  x", `group "unquoted`, `group "g" topic t int`, `2 "topic"`, "topic \xff ]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		key := ParseText(text)
		require.Equal(t, text, key.Text())
		decoded, ok := Decode(key.Encode())
		require.True(t, ok)
		require.Equal(t, key, decoded)
		if other, ok := Decode(text); ok {
			again, _ := Decode(other.Encode())
			require.Equal(t, other, again)
		}
	})
}

func TestTypesMatchByTheirWireNamesOrGoNames(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[price](reg, "Price.v2", codec.Alias("Price.v1")))
	typeOf := func(t reflect.Type) Type { return NewKey(reg, Topic, "", t).Type }
	registered, plain, iface := typeOf(reflect.TypeFor[price]()), typeOf(reflect.TypeFor[Node]()), typeOf(reflect.TypeFor[Replicator]())
	m := matcher{reg, map[goName]bool{{"used/directory", iface.Short}: true}}
	for _, c := range []struct {
		title      string
		own, other Type
		want       bool
	}{
		{"a renamed Go type", registered, Type{Registered: "Price.v2", Short: "shop.Quote"}, true},
		{"an alias", registered, Type{Registered: "Price.v1", Short: "shop.Quote"}, true},
		{"the same Go name, registered differently", registered, Type{Registered: "Other", Short: registered.Short}, false},
		{"a key that was given as text", registered, Type{Short: registered.Short}, true},
		{"a node that registers the type later", registered, Type{Short: registered.Short, Package: plain.Package}, true},
		{"an unregistered type", plain, plain.portable(), true},
		{"its namesake in another package", plain, Type{Short: plain.Short, Package: "other/directory"}, false},
		{"an interface that has moved", iface, Type{Short: iface.Short, Package: "other/directory"}, true},
		{"another interface of this process", iface, Type{Short: iface.Short, Package: "used/directory"}, false},
	} {
		require.Equal(t, c.want, m.matches(c.own, c.other), c.title)
	}
}

func TestASetEqualsASlice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var s set[int]
	var model []int
	for step := range 4000 {
		e, before := 1+random.IntN(40), s.all()
		kept, at := slices.Clone(before), slices.Index(model, e)
		if grow := step/500%2 == 0; random.IntN(10) > 0 == grow {
			require.Equal(t, at < 0, s.add(e))
			if at < 0 {
				model = append(model, e)
			}
		} else {
			require.Equal(t, at >= 0, s.remove(e))
			model = slices.DeleteFunc(model, func(o int) bool { return o == e })
		}
		require.True(t, slices.Equal(model, s.all()))
		require.True(t, slices.Equal(kept, before), "a snapshot never changes")
		require.LessOrEqual(t, len(s.slots), 2*len(model))
		if len(model) > 0 {
			require.True(t, slices.Contains(model, s.pick(random)))
		}
	}
}

// served returns a directory and a token channel. Taking the token pauses the directory's receptionist.
func served(t *testing.T) (*actor.System, *Directory, chan struct{}) {
	sys, token := testkit.New(t), make(chan struct{}, 1)
	token <- struct{}{}
	d, err := Of(sys)
	require.NoError(t, err)
	pid, err := sys.Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			<-token
			receptionist{d}.Receive(ctx)
			token <- struct{}{}
		})
	})
	require.NoError(t, err)
	d.servedBy(pid)
	return sys, d, token
}

func TestPublishingDoesNotWaitForTheReceptionist(t *testing.T) {
	sys, d, token := served(t)
	<-token
	defer func() { token <- struct{}{} }()
	p, key := testkit.NewProbe(t, sys), NewKey(sys.Registry(), Topic, "news", reflect.TypeFor[string]())
	require.NoError(t, d.Register(key, p.PID()))
	d.Broadcast(key, "hello", actor.PID{})
	p.Expect("hello")
}

func TestStoppedActorsLeaveNoEntriesBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, d, _ := served(t)
		entity := sys.NewRef("/sharding/room/red", nil)
		var all []actor.PID
		for i := range 20 {
			pid, err := sys.Spawn("", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
			require.NoError(t, err)
			topic := NewKey(sys.Registry(), Topic, fmt.Sprint(i%5), reflect.TypeFor[string]())
			service := NewKey(sys.Registry(), Service, fmt.Sprint(i%3), reflect.TypeFor[string]())
			for _, key := range []Key{topic, topic.InGroup("mail"), service} {
				require.NoError(t, d.Register(key, pid))
				require.NoError(t, d.Register(key, entity))
				require.NoError(t, d.Deregister(key, entity))
			}
			d.Listen(service, pid, func(f Found) any { return f })
			all = append(all, pid)
		}
		require.Len(t, d.Keys(), 13)
		for _, pid := range all {
			sys.StopActor(pid)
		}
		synctest.Wait()
		d.mu.Lock()
		defer d.mu.Unlock()
		require.Zero(t, len(d.entries)+len(d.groups)+len(d.byActor)+len(d.proxies.families)+len(d.proxies.uses)+d.work.listened.size)
	})
}
