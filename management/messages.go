package management

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/sharding"
)

// askTimeout is how long an actor may take to answer a message sent through the management API.
const askTimeout = 2 * time.Second

// messagesHandler decodes messages that HTTP clients submit as JSON, and sends them to actors,
// entities and topics.
type messagesHandler struct{ sys *actor.System }

// messageOf decodes the actor message in r. The parameter "type" is the message's wire name, and
// "message" is its JSON. Types that require a permission are refused, because they are reserved for
// nodes and the runtime.
func (h messagesHandler) messageOf(r *http.Request) (any, error) {
	for _, name := range slices.Sorted(maps.Keys(r.Form)) {
		if name != "type" && name != "message" && name != "node" { // a misspelt field must not leave the message empty
			return nil, fmt.Errorf("unknown field %.40q: send type, and message with its value percent-encoded", name)
		}
	}
	sys := h.sys
	typ, err := sys.Registry().Named(r.FormValue("type"))
	if err != nil {
		return nil, err
	}
	if typ.Permissions() != 0 {
		return nil, fmt.Errorf("%s is no message for clients: it needs a permission", typ.Name())
	}
	fail := func(err error) (any, error) { return nil, fmt.Errorf("%s from JSON: %w", typ.Name(), err) }
	if err := (codec.JSON{}).Check(typ.GoType()); err != nil {
		return fail(err)
	}
	text := []byte("{}")
	if r.Form.Has("message") {
		text = bytes.TrimSpace([]byte(r.Form.Get("message")))
	}
	if len(text) == 0 || string(text) == "null" || !utf8.Valid(text) {
		return fail(errors.New("the message is empty, null or not UTF-8; send {} for one without fields"))
	}
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields() // a misspelt field must not become a zero value
	if err := strict.Decode(reflect.New(typ.GoType()).Interface()); err != nil {
		return fail(err)
	}
	if strict.InputOffset() < int64(len(text)) {
		return fail(errors.New("something follows the first value"))
	}
	msg, err := codec.JSON{}.Decode(sys.Scope(), typ.GoType(), text)
	if err != nil {
		return fail(err)
	}
	return msg, nil
}

func (h messagesHandler) askActor(w http.ResponseWriter, r *http.Request) {
	h.ask(w, r, h.sys.RefAt("", "/"+pathRest(r)))
}

// askEntity sends the client's message to the entity whose type and id are in the path, on
// whichever node it runs, and responds with the reply.
func (h messagesHandler) askEntity(w http.ResponseWriter, r *http.Request) {
	region, id := entityOf(w, r, h.sys)
	if region == nil {
		return
	}
	all, ok := region.(*sharding.Sharding[any])
	if !ok {
		writeError(w, r, http.StatusNotImplemented, region.Name()+" can't be asked")
		return
	}
	h.ask(w, r, all.Ref(id))
}

// ask sends the message in r to the actor to, and responds with the actor's reply. Once the message
// is sent, the actor may process it even if the client disconnects.
func (h messagesHandler) ask(w http.ResponseWriter, r *http.Request, to actor.PID) {
	msg, err := h.messageOf(r)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	ctx, cancel := sched.WithTimeout(context.WithoutCancel(r.Context()), h.sys, askTimeout)
	defer cancel()
	got, err := actor.AskAs[any](ctx, to, msg)
	letter, dropped := errors.AsType[*actor.DeadLetterError](err)
	switch {
	case dropped && letter.Reason == actor.DropStopped:
		writeError(w, r, http.StatusNotFound, err.Error())
	case errors.Is(err, actor.ErrTimeout):
		writeError(w, r, http.StatusGatewayTimeout, explainBusy(to, err)+"; it may still act on the message, and not every message has an answer")
	case err != nil:
		writeError(w, r, http.StatusConflict, err.Error())
	default:
		writeJSON(w, http.StatusOK, h.replyOf(got))
	}
}

func (h messagesHandler) replyOf(got any) adminapi.Reply {
	body := adminapi.Reply{Type: fmt.Sprintf("%T", got)}
	if typ, err := h.sys.Registry().Of(got); err == nil {
		body.Type = typ.Name()
	}
	var err error
	if body.Answer, err = encodeValue(got); err != nil {
		body.AnswerError = err.Error()
	}
	return body
}

func (h messagesHandler) publish(w http.ResponseWriter, r *http.Request) {
	msg, err := h.messageOf(r)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.sys, receptionistTimeout)
	defer cancel()
	heard, err := directory.PublishTo(ctx, h.sys, pathRest(r), msg)
	switch {
	case err != nil:
		writeError(w, r, http.StatusGatewayTimeout, err.Error())
	case !heard:
		writeError(w, r, http.StatusNotFound, fmt.Sprintf("nobody subscribes to a topic [%s] for %T", pathRest(r), msg))
	default:
		writeJSON(w, http.StatusOK, adminapi.Message{Message: "Published to " + pathRest(r)})
	}
}
