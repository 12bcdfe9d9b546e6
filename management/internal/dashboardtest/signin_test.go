package dashboardtest

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestAnInsecurePageAsksBeforeItSendsTheToken(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1")
	b := newBrowser(t)
	b.run(chromedp.Navigate(s.url))
	b.sees(soon, "Token")
	// The test's server is on loopback, which browsers count as secure, so the page is told otherwise.
	submit := func(accept string) (question string) {
		return result(b, chromedp.Evaluate[string](`(() => {
			let question = "";
			Object.defineProperty(window, "isSecureContext", { value: false, configurable: true });
			window.confirm = (text) => { question = text; return `+accept+`; };
			document.querySelector("#token").value = "`+token+`";
			document.querySelector("#token").form.requestSubmit();
			return question;
		})()`))
	}
	storedTokens := func() int { return result(b, chromedp.Evaluate[int](`sessionStorage.length`)) }

	require.Contains(t, submit("false"), "unencrypted")
	require.Zero(t, storedTokens())
	submit("true")
	require.Equal(t, 1, storedTokens())
}
