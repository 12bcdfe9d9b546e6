package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

var statuses = troupe.Statuses{ErrNoSuchTurn: http.StatusNotFound, ErrNotNext: http.StatusConflict}

type api struct{ conversations *troupe.Entities[Command] }

// turnRequest is an HTTP request about one chat turn (a prompt and its answer).
type turnRequest struct {
	*http.Request // its context carries the tenant as actor metadata
	conversation  actor.Ref[Command]
	turn          int
}

func (a api) routes(n *troupe.Node) http.Handler {
	const path = "/tenants/{tenant}/conversations/{id}/turns/{turn}"
	mux := http.NewServeMux()
	mux.HandleFunc("PUT "+path, a.handle(prompt))
	mux.HandleFunc("DELETE "+path, a.handle(cancel))
	mux.HandleFunc("GET "+path, n.Stream(a.handle(follow)))
	return mux
}

// handle returns a handler that reads the tenant, conversation and turn number from the path, and
// calls serve. A real service would take the tenant from the caller's credentials instead.
func (a api) handle(serve func(http.ResponseWriter, turnRequest)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		tenant := r.PathValue("tenant")
		ctx, errTenant := actor.WithMetadata(r.Context(), tenantKey, tenant)
		turn, errTurn := strconv.Atoi(r.PathValue("turn"))
		if errTenant != nil || errTurn != nil {
			http.Error(w, "the tenant must be a short name, and the turn a number", http.StatusBadRequest)
			return
		}
		// Quoting keeps the entity ids of tenants apart: "a" + "bc" differs from "ab" + "c".
		id := strconv.Quote(tenant) + r.PathValue("id")
		serve(w, turnRequest{r.WithContext(ctx), a.conversations.Ref(id), turn})
	}
}

const maxPrompt = 16 << 10

func prompt(w http.ResponseWriter, r turnRequest) {
	r.Body = http.MaxBytesReader(w, r.Body, maxPrompt)
	text := r.PostFormValue("text")
	if text == "" {
		http.Error(w, "send the prompt as the form field text, of at most 16 KiB", http.StatusBadRequest)
		return
	}
	accepted, err := actor.Call(r.Context(), r.conversation, Prompt{Turn: r.turn, Text: text})
	statuses.Respond(w, r.Request, accepted, err)
}

func cancel(w http.ResponseWriter, r turnRequest) {
	cancelled, err := actor.Call(r.Context(), r.conversation, Cancel{Turn: r.turn})
	statuses.Respond(w, r.Request, cancelled, err)
}

// follow streams the tokens of an answer as server-sent events, until the answer is finished. A
// browser that reconnects to any node sends the id of its last event, and the stream continues from
// there.
func follow(w http.ResponseWriter, r turnRequest) {
	sent, _ := strconv.Atoi(r.Header.Get("Last-Event-ID")) // 0 if the header is absent
	sent = max(sent, 0)
	for first := true; ; first = false {
		part, err := read(r.Context(), r.conversation, Read{Turn: r.turn, After: sent})
		if err != nil && first {
			statuses.Respond(w, r.Request, nil, err)
		}
		if err != nil {
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		for _, token := range part.Tokens {
			sent++
			fmt.Fprintf(w, "id: %d\ndata: %s\n\n", sent, token)
		}
		if part.Outcome != Running {
			fmt.Fprintf(w, "event: end\ndata: %s\n\n", part.Outcome)
			return
		}
		if http.NewResponseController(w).Flush() != nil {
			return
		}
	}
}

// readAttempts limits how often a Read is tried. The attempts together outlast the failover after a
// node crash.
const readAttempts = 10

// read sends request to the conversation, and retries after a timeout or a dead letter. Those
// errors occur if the model is slow or the conversation's node has crashed.
func read(ctx context.Context, conversation actor.Ref[Command], request Read) (part Part, err error) {
	for range readAttempts {
		part, err = actor.Call(ctx, conversation, request)
		if ctx.Err() != nil || !errors.Is(err, actor.ErrTimeout) && !errors.Is(err, actor.ErrDeadLetter) {
			break
		}
	}
	return part, cmp.Or(err, ctx.Err())
}
