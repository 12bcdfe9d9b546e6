package httpapi_test

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	// hiding is a command whose field neither encoding sends.
	hiding[T any] struct {
		actor.MessageOf[FundCommand]
		actor.Returns[int]
		Load T `json:"-" msgpack:"-"`
	}
	// Audit is a struct that commands embed.
	Audit       struct{ Load string }
	hidingAudit struct {
		actor.MessageOf[FundCommand]
		actor.Returns[int]
		Audit `json:"-" msgpack:"-"`
	}
	caller struct {
		Name   string
		Admin  bool
		Deputy *caller
	}
	partlyHidden struct {
		Name  string
		Roles []string `json:"-" msgpack:"-"`
	}
	// numbered has no text except the one that stays behind.
	numbered struct {
		Number int
		Hash   string `json:"-" msgpack:"-"`
	}
	// handWritten sends the field that its tag seems to exclude.
	handWritten struct {
		Name string `json:"-"`
	}
	// scopes is sent as a list of its keys.
	scopes map[string]bool
	// day panics on JSON that is too short to be a string.
	day    struct{ Text string }
	member struct{ Since day }
	// mute sends nothing of its contents.
	mute struct{ Name string }
)

func (h handWritten) MarshalJSON() ([]byte, error) { return json.Marshal([]string{h.Name}) }
func (h *handWritten) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]*string{&h.Name})
}

func (s scopes) MarshalJSON() ([]byte, error) { return json.Marshal(slices.Sorted(maps.Keys(s))) }
func (s *scopes) UnmarshalJSON(data []byte) error {
	var names []string
	*s = scopes{}
	err := json.Unmarshal(data, &names)
	for _, name := range names {
		(*s)[name] = true
	}
	return err
}

func (d day) MarshalJSON() ([]byte, error) { return json.Marshal(d.Text) }
func (d *day) UnmarshalJSON(data []byte) error {
	if text := string(data[1 : len(data)-1]); len(text) <= len(time.DateOnly) {
		d.Text = text
		return nil
	}
	return errors.New("want a date")
}

func (mute) MarshalText() ([]byte, error) { return []byte("***"), nil }
func (*mute) UnmarshalText([]byte) error  { return nil }

// declareLoad returns the error of a route whose option Set fills the field Load of C with a T.
func declareLoad[C actor.RequestOf[FundCommand, int], T any](t *testing.T, encoding ...codec.Option) (err error) {
	troupetest.Start(t, func(n *troupe.Node) error {
		c := new(charity)
		c.startFunds(n)
		troupe.MustSucceed(n.Register(troupe.Named[C]("test.Load.v1", encoding...)))
		err = httpapi.Serve(n, config, func(api *httpapi.API) {
			httpapi.Command[C](api, "POST /{id}", c.funds, httpapi.Set("Load", func(*http.Request) (load T, _ error) { return load, nil }))
		})
		return nil
	})
	return err
}

func TestAValueFromSetMustReachOtherNodes(t *testing.T) {
	asJSON := codec.WithSerializer(codec.JSON{})
	for name, encoding := range map[string][]codec.Option{"msgpack": nil, "JSON": {asJSON}} {
		t.Run(name, func(t *testing.T) {
			for i, err := range []error{
				declareLoad[hiding[string], string](t, encoding...),
				declareLoad[hiding[bool], bool](t, encoding...),
				declareLoad[hiding[caller], caller](t, encoding...),
				declareLoad[hiding[map[string][]*caller], map[string][]*caller](t, encoding...),
				declareLoad[hiding[netip.Addr], netip.Addr](t, encoding...),
				declareLoad[hidingAudit, string](t, encoding...),
				declareLoad[carrying[any], caller](t, encoding...), // the entity wouldn't receive the caller
			} {
				require.ErrorContains(t, err, "the field Load of", i)
				require.ErrorContains(t, err, "would be lost between nodes", i)
			}
			for i, err := range []error{
				declareLoad[carrying[partlyHidden], partlyHidden](t, encoding...),
				declareLoad[carrying[map[string]*partlyHidden], map[string]*partlyHidden](t, encoding...),
				declareLoad[carrying[numbered], numbered](t, encoding...),
				declareLoad[carrying[*numbered], *numbered](t, encoding...),
				declareLoad[carrying[caller], caller](t, encoding...),
				declareLoad[carrying[map[string][]*caller], map[string][]*caller](t, encoding...),
				declareLoad[carrying[netip.Addr], netip.Addr](t, encoding...),
				declareLoad[carrying[time.Time], time.Time](t, encoding...),
				declareLoad[carrying[[]byte], []byte](t, encoding...),
				declareLoad[carrying[any], string](t, encoding...),
				declareLoad[carrying[any], map[string]any](t, encoding...),
				declareLoad[carrying[handWritten], handWritten](t, encoding...),
				declareLoad[carrying[scopes], scopes](t, encoding...),
				declareLoad[carrying[day], day](t, encoding...),
				declareLoad[carrying[member], member](t, encoding...),
			} {
				require.NoError(t, err, i)
			}
		})
	}
	require.NoError(t, declareLoad[carrying[*url.URL], *url.URL](t))
	require.ErrorContains(t, declareLoad[carrying[mute], mute](t, asJSON), "would be lost between nodes")
}

func TestAPartThatStaysBehindCausesAWarning(t *testing.T) {
	warnings := warningsOf(t, func(n *troupe.Node) error {
		c := new(charity)
		c.startFunds(n)
		troupe.MustSucceed(n.Register(troupe.Named[carrying[numbered]]("test.Load.v1", codec.WithSerializer(codec.JSON{}))))
		return httpapi.Serve(n, config, func(api *httpapi.API) {
			httpapi.Command[carrying[numbered]](api, "POST /{id}", c.funds, httpapi.Set("Load", func(*http.Request) (numbered, error) { return numbered{}, nil }))
		})
	}, func(*troupetest.Node) {})
	require.Contains(t, warnings, `"route":"POST /{id}","field":"Load.Hash"`)
}

func TestACommandThatIsRegisteredAfterItsRouteIsCheckedToo(t *testing.T) {
	args := strings.Fields("-listen 127.0.0.1:0 -http none -management none")
	var settings troupe.Settings
	settings.System.Logger = new(zerolog.Nop())
	err := troupe.Run(t.Context(), "late", troupe.Options{Args: args, Settings: &settings}, func(n *troupe.Node) error {
		all := troupe.Must(troupe.Sharded(n, "seat", func(*troupe.Entity) actor.Receiver[FundCommand] { return acknowledger{} }))
		troupe.MustSucceed(httpapi.Serve(n, config, func(api *httpapi.API) {
			httpapi.Command[hiding[string]](api, "POST /{id}", all, httpapi.Set("Load", userOf))
		}))
		return n.Register(troupe.Named[hiding[string]]("test.Load.v1"))
	})
	require.ErrorContains(t, err, "would be lost between nodes")
}
