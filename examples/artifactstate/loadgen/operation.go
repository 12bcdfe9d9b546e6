package loadgen

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

type operation struct {
	// name identifies the route in reports. It includes the HTTP method if the route accepts
	// several.
	name   string
	method string
	path   string
	weight int
	// set is true if the operation writes one of an entity's two booleans ("read" or "in feed"),
	// and false if it is a query.
	set   bool
	fact  int
	value bool
	reads []int
}

const entityPrefix = "/artifactState/"

// operations lists the service's entity routes. The weight of each is its percentage of the
// generated requests.
var operations = [...]operation{
	{name: "setArtifactReadByUser", method: "POST", path: entityPrefix + "setArtifactReadByUser", weight: 12, set: true,
		fact: factRead, value: true},
	{name: "setArtifactAddedToUserFeed", method: "POST", path: entityPrefix + "setArtifactAddedToUserFeed", weight: 19, set: true,
		fact: factInFeed, value: true},
	{name: "setArtifactRemovedFromUserFeed", method: "POST", path: entityPrefix + "setArtifactRemovedFromUserFeed", weight: 19, set: true,
		fact: factInFeed, value: false},
	{name: "isArtifactReadByUser", method: "POST", path: entityPrefix + "isArtifactReadByUser", weight: 15, reads: []int{factRead}},
	{name: "isArtifactInUserFeed", method: "POST", path: entityPrefix + "isArtifactInUserFeed", weight: 15, reads: []int{factInFeed}},
	{name: "getAllStates (POST)", method: "POST", path: entityPrefix + "getAllStates", weight: 10, reads: []int{factRead, factInFeed}},
	{name: "getAllStates (GET)", method: "GET", path: entityPrefix + "getAllStates", weight: 10, reads: []int{factRead, factInFeed}},
}

const opVerify = len(operations) - 1

// draw returns a random index into operations. The probability of each operation is proportional to
// its weight.
func draw(random *rand.Rand) int {
	left := random.IntN(100)
	for i, o := range operations {
		left -= o.weight
		if left < 0 {
			return i
		}
	}
	return opVerify
}

// arrival is a request whose scheduled time has been reached.
type arrival struct {
	op       int
	intended time.Time
}

func (o *operation) request(target string, p *pair) (*http.Request, error) {
	if o.method == http.MethodGet {
		query := url.Values{"artifactId": {strconv.FormatInt(p.artifact, 10)}, "userId": {p.user}}
		return http.NewRequest(o.method, target+o.path+"?"+query.Encode(), nil)
	}
	body, err := json.Marshal(struct {
		ArtifactID int64  `json:"artifactId"`
		UserID     string `json:"userId"`
	}{p.artifact, p.user})
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequest(o.method, target+o.path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	return r, nil
}

// answer is the union of the response bodies of all entity routes. A field that a response omits is
// nil.
type answer struct {
	Success    *bool   `json:"success"`
	ArtifactID *int64  `json:"artifactId"`
	UserID     *string `json:"userId"`
	Answer     *bool   `json:"answer"`
	Read       *bool   `json:"artifactRead"`
	InFeed     *bool   `json:"artifactInUserFeed"`
}

// check compares the body of a successful response with the expected state of p. It returns a
// description of the mismatch, or "" if the response is correct.
func (o *operation) check(p *pair, body []byte) string {
	var a answer
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&a); err != nil {
		return fmt.Sprintf("the answer %.200q can't be read: %v", body, err)
	}
	if o.set {
		if a.Success == nil || !*a.Success {
			return fmt.Sprintf("the answer to a set is %.200q", body)
		}
		return ""
	}
	if a.ArtifactID == nil || *a.ArtifactID != p.artifact || a.UserID == nil || *a.UserID != p.user {
		return fmt.Sprintf("the answer %.200q is about another pair", body)
	}
	said := [factCount]*bool{factRead: a.Read, factInFeed: a.InFeed}
	if len(o.reads) == 1 {
		said[o.reads[0]] = a.Answer
	}
	for _, f := range o.reads {
		switch {
		case said[f] == nil:
			return fmt.Sprintf("the answer %.200q leaves something out", body)
		case !p.facts[f].allows(*said[f]):
			return fmt.Sprintf("%s is %v and must be %v", [...]string{"read", "in feed"}[f], *said[f], p.facts[f].value)
		}
	}
	return ""
}
