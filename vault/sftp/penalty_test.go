package sftp

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
)

// OpenSSH 9.8 and later answer like this for a while after refused logins.
func TestLogin_HangUpSuggestsWaiting(t *testing.T) {
	var serving sync.WaitGroup
	defer serving.Wait()
	client := New(Config{Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		serving.Go(func() {
			_, _ = far.Read(make([]byte, maxGreeting))
			_, _ = io.WriteString(far, "Not allowed at this time\r\n")
			_ = far.Close()
		})
		return near, nil
	}})
	if err := client.WithPatience(0).Prepare(t.Context()); err == nil || !strings.Contains(err.Error(), "wait a few minutes") {
		t.Errorf("got %v", err)
	}
}
