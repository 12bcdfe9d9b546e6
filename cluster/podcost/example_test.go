package podcost_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/podcost"
)

// This example uses the number of shards on the node as the pod's deletion cost. In a real pod,
// only Pod and Cost have to be set.
func Example() {
	written := make(chan string)
	kubernetes := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		written <- string(body)
		_, _ = io.WriteString(w, "{}")
	}))
	defer kubernetes.Close()
	account, err := os.MkdirTemp("", "account")
	if err == nil {
		err = mount(account, kubernetes)
	}
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(account)

	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(context.Background()) }()
	shards := func() int { return 43 } // in a real program: len(carts.Shards())
	err = podcost.Start(sys, podcost.Config{Pod: "shop-1", Cost: shards, Every: 10 * time.Millisecond, API: kubernetes.URL, Account: account})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(<-written)
	// Output: {"metadata":{"annotations":{"controller.kubernetes.io/pod-deletion-cost":"43"}}}
}
