package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
)

// These errors are for the functions of routes and options. They have a status without an entry in
// [Config].Statuses. To return one from an actor, register it with troupe.NamedError.
var (
	// ErrUnauthenticated has the status 401.
	ErrUnauthenticated = errors.New("the request has no valid credentials")
	// ErrForbidden has the status 403.
	ErrForbidden = errors.New("the caller isn't allowed to make this request")
	// ErrNotFound has the status 404.
	ErrNotFound = errors.New("not found")
)

// ownStatuses holds the entries that Config.Statuses has by default.
var ownStatuses = troupe.Statuses{
	ErrUnauthenticated: http.StatusUnauthorized, ErrForbidden: http.StatusForbidden, ErrNotFound: http.StatusNotFound,
}

// Problem is the body of every error response, in the format of RFC 9457.
type Problem struct {
	// Title is the standard text for Status.
	Title string `json:"title" doc:"The standard text for the status."`
	// Status is the response's status code.
	Status int `json:"status" doc:"The HTTP status code."`
	// Detail names the cause. For an application's error, it is the text of the matching entry in
	// [Config].Statuses, so the text of a wrapping error is never revealed.
	Detail string `json:"detail" doc:"The cause of the failure."`
	// Code identifies the cause for programs, and doesn't change with the wording of Detail. For an
	// entry in [Config].Statuses, it is the name that [troupe.NamedError] or codec.NewError has
	// given to that error, and is empty if there is none. Troupe's own codes begin with "troupe.".
	Code string `json:"code,omitempty" doc:"A stable name for the cause. Each response lists its known codes in x-codes."`
	// Errors lists up to ten invalid values of the request.
	Errors []FieldError `json:"errors,omitempty" doc:"Up to ten invalid values of the request."`
	// Outcome reports whether the request had an effect, as the header Troupe-Outcome does. It is
	// empty if the target has answered with a 4xx error, whose meaning the application defines.
	Outcome Outcome `json:"outcome,omitempty" enum:"not-done,done,unknown" doc:"Whether the request had an effect."`
	// Retryable reports that the failure is temporary, and that sending the same request again
	// can't apply it twice.
	Retryable bool `json:"retryable" doc:"Whether the same request may succeed later, and is safe to repeat."`
}

// FieldError describes one invalid value of a request.
type FieldError struct {
	// Location identifies the value, as in "body.items[2].count" or "query.limit".
	Location string `json:"location" doc:"The invalid value's place, such as body.items[2].count."`
	// Message explains what is wrong with the value.
	Message string `json:"message" doc:"What is wrong with the value."`
}

// Outcome specifies whether a failed request had an effect.
type Outcome string

// The outcomes of a failed request.
const (
	OutcomeNotDone Outcome = "not-done" // the request had no effect
	OutcomeDone    Outcome = "done"     // the request took effect, but its result is unavailable
	OutcomeUnknown Outcome = "unknown"  // the request may have taken effect
)

const outcomeHeader = "Troupe-Outcome"

// refusal is an error that this package has found, and whose text is meant for the client.
type refusal struct {
	status int
	detail string
	fields []FieldError
}

func (r *refusal) Error() string { return r.detail }

func refuse(status int, format string, args ...any) error {
	return &refusal{status: status, detail: fmt.Sprintf(format, args...)}
}

// invalid returns the refusal of a request with invalid values. It limits the length of the texts,
// because they may quote the request. fields must not be empty.
func invalid(fields ...FieldError) error {
	for i, f := range fields {
		fields[i] = FieldError{fmt.Sprintf("%.200s", f.Location), fmt.Sprintf("%.300s", f.Message)}
	}
	return &refusal{http.StatusUnprocessableEntity, fields[0].Location + ": " + fields[0].Message, fields}
}

// temporaryStatuses are the statuses of failures after which the same request may succeed.
var temporaryStatuses = []int{
	http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// explain converts the error of a request into a Problem, and sets the response's headers.
func (rt *route) explain(header http.Header, r *http.Request, err error, p progress) Problem {
	var problem Problem
	if refused, ok := errors.AsType[*refusal](err); ok {
		problem = Problem{Status: refused.status, Detail: refused.detail, Errors: refused.fields, Outcome: OutcomeNotDone}
		problem.Code = ownCode(refused, refused.status)
	} else {
		problem.Status, problem.Detail = rt.service.cfg.Statuses.Explain(header, r, err)
		mapped := rt.service.entryFor(err, problem)
		if mapped != nil {
			problem.Code = mappedCode(rt.service.node.System().Registry(), mapped)
		} else {
			problem.Code = ownCode(err, problem.Status)
		}
		ofAsk := cmp.Or(Outcome(header.Get(outcomeHeader)), outcomeOfError(err))
		problem.Outcome = p.outcomeOf(problem.Status, ofAsk)
		// Troupe's text states the outcome of a single ask, which may differ from the request's.
		if problem.Status == http.StatusServiceUnavailable && problem.Outcome != ofAsk && mapped == nil {
			problem.Detail = "the service is overloaded or unavailable at the moment"
		}
	}
	problem.Title = http.StatusText(problem.Status)
	problem.Retryable = slices.Contains(temporaryStatuses, problem.Status) && (p.repeatable || problem.Outcome == OutcomeNotDone)
	if problem.Retryable && header.Get("Retry-After") == "" {
		header.Set("Retry-After", "1")
	}
	if problem.Outcome != "" {
		header.Set(outcomeHeader, string(problem.Outcome))
	}
	if problem.Status == http.StatusUnauthorized {
		rt.challenge(header)
	}
	return problem
}

// outcomeOfError returns the outcome that one of Troupe's errors implies, whichever status the
// program has mapped it to. For other errors it returns "".
func outcomeOfError(err error) Outcome {
	switch {
	case errors.Is(err, persistence.ErrRepeated):
		return OutcomeDone
	case troupe.NotDone(err):
		return OutcomeNotDone
	case troupe.Statuses{}.Of(err) == http.StatusServiceUnavailable:
		return OutcomeUnknown
	}
	return ""
}

// outcomeOf returns the outcome of a request that has failed with the given status. ofAsk is the
// outcome that the error alone implies, if any.
func (p progress) outcomeOf(status int, ofAsk Outcome) Outcome {
	switch {
	case p.outcome == OutcomeNotDone || p.outcome == OutcomeDone:
		return p.outcome // the request failed before or after the call of its target
	case ofAsk == "" && status < http.StatusInternalServerError:
		return "" // the target has answered with an error of the application
	}
	return cmp.Or(p.outcome, ofAsk, OutcomeUnknown)
}

// entryFor returns the error in Config.Statuses that has given err the status and the detail of p,
// or nil. If err also matches an entry with that status that wraps this one, it returns that more
// specific entry, so that a code doesn't depend on which of their texts has become the detail.
func (s *service) entryFor(err error, p Problem) (entry error) {
	var matches []error
	for known, status := range s.cfg.Statuses { //det:ok only entries that wrap each other compete
		if status == p.Status && errors.Is(err, known) {
			matches = append(matches, known)
			if known.Error() == p.Detail {
				entry = known
			}
		}
	}
	for _, known := range matches {
		if entry != nil && errors.Is(known, entry) {
			entry = known
		}
	}
	return entry
}

func (p Problem) encode() []byte {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false) // people read these texts, which contain comparisons such as >=
	_ = encoder.Encode(p)        // strings, integers and booleans can always be encoded
	return bytes.TrimSpace(body.Bytes())
}

func (p Problem) write(w http.ResponseWriter) {
	w.Header().Set("X-Content-Type-Options", "nosniff") // the body may quote the request
	writeJSON(w, p.Status, problemMedia, p.encode())
}
