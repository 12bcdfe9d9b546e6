package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi/internal/routebridge"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

const keyHeader = "Idempotency-Key"

// idempotency handles the header Idempotency-Key for one route, and determines which of the route's
// requests are safe to repeat.
type idempotency struct {
	header     *parameter    // decodes the header into its field; nil if no field receives it
	required   bool          // whether the key must be present, in the header or in its field
	identified bool          // whether the input has a CommandID method
	parts      []keyField    // the optional fields that form the key, if none of them receives the header
	texts      *requestTexts // nil if the route's requests have no key
	// declared is set if the program has declared that a request with a key is safe to repeat. A
	// key alone doesn't prove that: an entity forgets a command that stores nothing, although that
	// command may have had another effect, such as sending a text message.
	declared bool
	// harmless is set if every request is safe to repeat, with or without a key.
	harmless bool
	// remembered is set if the target is known to recognise a repeated command that stores something.
	remembered bool
	hinted     atomic.Bool // whether suggestIdempotent has logged its line
}

// findKey determines which field of the input receives the header Idempotency-Key, if any, and
// which requests are safe to repeat.
func (rt *route) findKey() error {
	in, k := rt.input, &rt.key
	k.identified = implements[persistence.Identified](in.typ)
	k.header = in.parameter(inHeader, keyHeader)
	in.parameters = slices.DeleteFunc(in.parameters, func(p *parameter) bool { return p == k.header })
	if k.header == nil && k.identified {
		if err := rt.findUntaggedKey(); err != nil {
			return err
		}
	}
	k.required = k.header != nil && k.header.field.isRequired()
	empty, _ := in.newValue()
	k.harmless = rt.pattern.method == http.MethodGet || access.Direct.TraitsOf(empty.Elem().Interface()).ReadOnly || rt.idempotent && k.header == nil
	k.declared = rt.idempotent
	if k.identified || k.header != nil {
		k.texts = newRequestTexts(rt.pattern, in)
	}
	if k.harmless || rt.target.protocol == nil {
		return nil
	}
	return rt.checkDeduplication()
}

// findUntaggedKey lets the header fill the one field on which the command's key depends.
func (rt *route) findUntaggedKey() (err error) {
	k, keys := &rt.key, rt.input.keyFields()
	if slices.ContainsFunc(keys, func(f keyField) bool { return f.influence == undetermined }) {
		return fmt.Errorf("the CommandID method of %v panics for a command with unset fields: check for nil in it, "+
			"or tag the key's field `header:%q`", rt.input.typ, keyHeader)
	}
	if len(keys) != 1 || !keys[0].acceptsHeader() {
		k.parts = slices.DeleteFunc(keys, func(f keyField) bool { return f.jsonName == "" && f.bound == nil || f.Tag.Get("required") != "" })
		return nil
	}
	if k.header, err = newParameter(keys[0].field, inHeader, keyHeader, rt.service.requests); err != nil {
		return err
	}
	// The key may be in the header or in the field's usual place, so neither is required.
	k.header.required = k.header.required && keys[0].jsonName == ""
	rt.input.makeOptional(keys[0].field)
	return nil
}

// checkDeduplication returns an error if the route would accept a key that has no effect.
func (rt *route) checkDeduplication() error {
	const twice = "a request with a repeated " + keyHeader + " would take effect twice"
	k := &rt.key
	var remembers, known bool
	if rt.service.node != nil {
		remembers, known = routebridge.RemembersCommands(rt.service.node.System(), rt.target.name())
	}
	if k.header != nil && (!k.identified || rt.input.influenceOf(k.header.field) == noInfluence) {
		remedy := fmt.Sprintf("give %v a CommandID method that uses the field %s", rt.input.typ, k.header.field.Name)
		if !rt.idempotent {
			return fmt.Errorf("%s: %s, or add the option Idempotent if the actor checks the key itself", twice, remedy)
		}
		if remembers { // the program has declared the route safe, but may have forgotten the method
			rt.service.log().Warn("unless the actor checks the key itself, "+twice+": "+remedy, "route", rt.pattern.text)
		}
		return nil
	}
	if known && !remembers && k.header != nil {
		return fmt.Errorf("%s, because the receiver remembers no commands: remove Persistence.SkipRecovery from its config, "+
			"or route a command without a key", twice)
	}
	// If the server chooses the key, it may choose another for a retry.
	serverChooses := k.header == nil && len(rt.setters) > 0
	k.remembered = remembers && !serverChooses
	return nil
}

// makeOptional lets clients omit the field f from the body or the query.
func (in *input) makeOptional(f field) {
	isF := func(other field) bool { return slices.Equal(other.Index, f.Index) }
	for _, p := range in.parameters {
		p.required = p.required && !isF(p.field)
	}
	if slices.ContainsFunc(in.body.fields, isF) {
		schema := in.body.schema
		schema.Required = slices.DeleteFunc(schema.Required, func(name string) bool { return name == f.jsonName })
		schema.PrecomputeMessages()
	}
}

// apply copies the header into the input, and checks the resulting key. It returns the input's id, if
// it has one, and whether the request is safe to repeat. pointer and fields are the results of
// input.newValue, and are already filled.
func (k *idempotency) apply(pointer, fields reflect.Value, r *http.Request) (id persistence.CommandID, repeatable bool, err error) {
	texts, hasKey := r.Header[keyHeader], false
	if k.header != nil {
		variable := fields.FieldByIndex(k.header.field.Index)
		if err := k.decodeHeader(texts, variable); err != nil {
			return id, false, err
		}
		hasKey = !variable.IsZero()
	} else if len(texts) > 0 && !k.harmless {
		// The client would rely on the header, and some HTTP libraries repeat such a request unasked.
		return id, false, refuse(http.StatusBadRequest, "this route doesn't support the header %s: remove it", keyHeader)
	}
	if k.identified {
		id = commandID(pointer)
	}
	key := id.Key
	// A CommandID such as Bidder + "/" + Key isn't empty without a key. All requests without one
	// would then count as repetitions of the first, and be lost.
	if k.header != nil && !hasKey && (k.required || key != "") {
		return id, false, invalid(FieldError{k.header.location(), "the request needs a key: send a unique text in this header"})
	}
	if i := slices.IndexFunc(k.parts, func(f keyField) bool { return fields.FieldByIndex(f.Index).IsZero() }); i >= 0 && key != "" {
		return id, false, invalid(FieldError{k.parts[i].location(), "the field is required and must not be zero, because it identifies the request"})
	}
	// Troupe reserves some keys that begin with a zero byte.
	if len(key) > journals.IDMax || strings.HasPrefix(key, "\x00troupe") {
		return id, false, refuse(http.StatusBadRequest, "the idempotency key is invalid: want a short text, such as a UUID")
	}
	return id, k.harmless || k.declared && (key != "" || hasKey), nil
}

// decodeHeader stores the header's value, if there is one, in the key's field.
func (k *idempotency) decodeHeader(texts []string, variable reflect.Value) error {
	if len(texts) == 0 || len(texts) == 1 && texts[0] == "" {
		return nil
	}
	// The header's specification puts the key in quotes, but most clients don't.
	if text := texts[0]; len(texts) == 1 && len(text) > 2 && text[0] == '"' && text[len(text)-1] == '"' {
		texts = []string{text[1 : len(text)-1]}
	}
	if variable.IsZero() {
		return k.header.decode(texts, variable)
	}
	fromHeader := reflect.New(variable.Type()).Elem()
	if err := k.header.decode(texts, fromHeader); err != nil {
		return err
	}
	if !reflect.DeepEqual(fromHeader.Interface(), variable.Interface()) {
		return refuse(http.StatusConflict, "the header %s differs from the field %s: send only one of them", keyHeader, k.header.field.jsonName)
	}
	return nil
}

// withRequest returns a context with which an entity notices that the key of r was used for another
// request. id is the result of apply, and fields is its argument.
func (k *idempotency) withRequest(r *http.Request, id persistence.CommandID, fields reflect.Value) context.Context {
	if !k.identified && k.header != nil { // a function may pass the key on, as the id of a command
		if key := reflect.Indirect(fields.FieldByIndex(k.header.field.Index)); key.Kind() == reflect.String {
			id.Key = key.String()
		}
	}
	if id.Key == "" {
		return r.Context()
	}
	return persistence.WithRequest(r.Context(), id, k.texts.of(r, fields))
}

// suggestIdempotent logs, once for each route, that only a missing declaration has kept a client
// from repeating a command whose ask has failed with err.
func (rt *route) suggestIdempotent(id persistence.CommandID, err error) {
	k := &rt.key
	if k.declared || !k.remembered || id.Key == "" || outcomeOfError(err) != OutcomeUnknown || k.hinted.Swap(true) {
		return
	}
	rt.service.log().Warn("a request with an idempotency key has an unknown outcome, and isn't reported as retryable: "+
		"give its route the option httpapi.Idempotent if the command has no effect unless it stores something", "route", rt.pattern.text)
}

// explainReuse returns err, the error of an ask, or a refusal if err shows that the client has
// reused the key of another kind of command. An entity that has no digest of that command's request,
// for example because it came from Go, answers with that command's reply.
func explainReuse(id persistence.CommandID, err error) error {
	if _, wrongReply := errors.AsType[*actor.ReplyTypeError](err); wrongReply && id.Key != "" {
		return refuse(http.StatusConflict, "the idempotency key was already used for a different request: send a new key")
	}
	return err
}
