package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/persistence"
)

const keyHeader = "Idempotency-Key"

// idempotency handles the header Idempotency-Key for one route, and determines which of the route's
// requests are safe to repeat.
type idempotency struct {
	header     *parameter // decodes the header into its field; nil if no field receives it
	required   bool       // whether the key must be present, in the header or in its field
	identified bool       // whether the input has a CommandID method
	// deduplicated is set if the target is known or declared to recognise a repeated key.
	deduplicated bool
	// harmless is set if every request is safe to repeat, with or without a key.
	harmless bool
}

// findKey determines which field of the input receives the header Idempotency-Key, if any.
func (rt *route) findKey() (err error) {
	in, k := rt.input, &rt.key
	k.identified = in.typ.Implements(reflect.TypeFor[persistence.Identified]())
	k.header = in.parameter(inHeader, keyHeader)
	if k.header != nil {
		in.parameters = slices.DeleteFunc(in.parameters, func(p *parameter) bool { return p == k.header })
	} else if keys := in.keyFields(); len(keys) == 1 {
		if k.header, err = newParameter(keys[0], inHeader, keyHeader, rt.service.requests); err != nil {
			return err
		}
		// The key may be in the header or in the field's usual place, so neither is required.
		k.header.required = k.header.required && keys[0].jsonName == ""
		in.makeOptional(keys[0])
	}
	k.required = k.header != nil && k.header.field.isRequired()
	empty, _ := in.newValue()
	k.harmless = rt.pattern.method == http.MethodGet || actor.TraitsOf(empty.Elem().Interface()).ReadOnly || rt.idempotent && k.header == nil
	k.deduplicated = rt.idempotent
	if n := rt.service.node; n != nil && rt.target.kind == entityTarget && k.identified && !rt.idempotent {
		commands := failover.CommandsOf(n.System(), rt.target.entities.Name())
		if commands.IgnoresIDs && k.header != nil && !k.harmless {
			return fmt.Errorf("a repeated %s would take effect twice, because the entities %q remember no commands: "+
				"set Persistence.RememberCommands in their config", keyHeader, rt.target.entities.Name())
		}
		k.deduplicated = commands.Deduplicated
	}
	return nil
}

// sampleKey is JSON that both strings and the usual UUID types accept.
const sampleKey = `"7d9f4c1e-52b3-4a86-9e0d-3c6b1f8a2e54"`

// keyFields returns the unbound text fields on which the key of the input's CommandID depends.
// CommandID is an arbitrary method, so this sets one field at a time and watches the result.
func (in *input) keyFields() (keys []field) {
	if !in.typ.Implements(reflect.TypeFor[persistence.Identified]()) {
		return nil
	}
	empty, _ := in.newValue()
	for queue := slices.Clone(in.unbound); len(queue) > 0; queue = queue[1:] {
		f := queue[0]
		pointer, fields := in.newValue()
		if json.Unmarshal([]byte(sampleKey), fields.FieldByIndex(f.Index).Addr().Interface()) == nil {
			if trialKey(pointer) != trialKey(empty) {
				keys = append(keys, f)
			}
		} else if f.Type.Kind() == reflect.Struct {
			for _, inner := range fieldsOf(f.Type) {
				inner.Index = slices.Concat(f.Index, inner.Index)
				if !inner.readOnly && !inner.viaPointer {
					queue = append(queue, inner)
				}
			}
		}
	}
	return keys
}

// trialKey is like commandKey, but returns "" if CommandID panics because a field is still nil.
func trialKey(pointer reflect.Value) string {
	defer func() { _ = recover() }()
	return commandKey(pointer)
}

// commandKey returns the key of the command that pointer points to, which must have an id.
func commandKey(pointer reflect.Value) string {
	if pointer.Elem().Kind() == reflect.Pointer {
		pointer = pointer.Elem()
	}
	return pointer.Interface().(persistence.Identified).CommandID().Key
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

// apply copies the header into the input, checks the resulting key, and reports whether the request
// is safe to repeat. pointer and fields are the results of input.newValue, and are already filled.
func (k *idempotency) apply(pointer, fields reflect.Value, r *http.Request) (repeatable bool, err error) {
	texts, hasKey := r.Header[keyHeader], false
	if k.header != nil {
		variable := fields.FieldByIndex(k.header.field.Index)
		if err := k.decodeHeader(texts, variable); err != nil {
			return false, err
		}
		hasKey = !variable.IsZero()
	} else if len(texts) > 0 && !k.harmless {
		// The client would rely on the header, and some HTTP libraries repeat such a request unasked.
		return false, refuse(http.StatusBadRequest, "this route doesn't support the header %s: remove it", keyHeader)
	}
	var key string
	if k.identified {
		key = commandKey(pointer)
	}
	// A CommandID such as Bidder + "/" + Key isn't empty without a key. All requests without one
	// would then count as repetitions of the first, and be lost.
	if k.header != nil && !hasKey && (k.required || key != "") {
		return false, invalid(FieldError{k.header.location(), "the request needs a key: send a unique text in this header"})
	}
	// Troupe reserves some keys that begin with a zero byte.
	if len(key) > persistence.IDMax || strings.HasPrefix(key, "\x00troupe") {
		return false, refuse(http.StatusBadRequest, "the idempotency key is invalid: want a text of at most %d bytes", persistence.IDMax)
	}
	return k.harmless || k.deduplicated && (key != "" || hasKey && !k.identified), nil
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

// explainReuse returns err, the error of an ask, or a refusal if err shows that the client has
// reused the key of another kind of command. The entity then answers with that command's reply.
func (k *idempotency) explainReuse(pointer reflect.Value, err error) error {
	if _, wrongReply := errors.AsType[*actor.ReplyTypeError](err); wrongReply && k.identified && commandKey(pointer) != "" {
		return refuse(http.StatusConflict, "the idempotency key was already used for a different request: send a new key")
	}
	return err
}
