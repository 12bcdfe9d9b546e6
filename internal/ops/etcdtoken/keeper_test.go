package etcdtoken_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/etcdtoken"
	"github.com/troupe-go/troupe/internal/testing/textfile"
)

func ExampleIsRefusal() {
	fmt.Println(etcdtoken.IsRefusal(errors.New("etcdserver: invalid auth token")))
	// Output: true
}

func passwordFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func TestAWrongPasswordIsSentOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, sent := passwordFile(t, "wrong"), 0
		k := etcdtoken.New("ann", file)
		signIn := func(_ context.Context, password string) (string, error) {
			sent++
			time.Sleep(time.Millisecond)
			if password != "secret" {
				return "", errors.New("etcdserver: authentication failed, invalid user ID or password")
			}
			return "token.1", nil
		}
		var callers sync.WaitGroup
		for range 20 {
			callers.Go(func() {
				for began := time.Now(); time.Since(began) < 5*time.Second; {
					_, err := k.Token(t.Context(), signIn)
					assert.ErrorContains(t, err, "sign in as ann: etcdserver: authentication failed")
				}
			})
		}
		callers.Wait()
		require.LessOrEqual(t, sent, 7)

		require.NoError(t, os.WriteFile(file, []byte("secret\n"), 0o600))
		began := time.Now()
		_, err := k.Token(t.Context(), signIn)
		require.NoError(t, err)
		require.Equal(t, time.Millisecond, time.Since(began), "a new password doesn't wait")
	})
}

func TestAMinuteOfTimeoutsCausesFewSignIns(t *testing.T) {
	for text, want := range map[string]int{"simple.7": 9, "json.web.token": 1} {
		synctest.Test(t, func(t *testing.T) {
			k, sent := etcdtoken.New("ann", passwordFile(t, "secret")), 0
			for range 600 {
				token, err := k.Token(t.Context(), func(context.Context, string) (string, error) { sent++; return text, nil })
				require.NoError(t, err)
				k.Unanswered(token)
				time.Sleep(100 * time.Millisecond)
			}
			require.Equal(t, want, sent, text)
		})
	}
}

func TestThePasswordIsReadInEachEncoding(t *testing.T) {
	file := passwordFile(t, "sésame\n")
	textfile.InEachEncoding(t, func(t *testing.T) {
		var sent string
		_, err := etcdtoken.New("ann", file).Token(t.Context(), func(_ context.Context, password string) (string, error) {
			sent = password
			return "token.1", nil
		})
		require.NoError(t, err)
		require.Equal(t, "sésame", sent)
	}, file)
}
