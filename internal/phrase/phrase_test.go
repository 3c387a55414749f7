package phrase

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"syscall"
	"testing"
)

func inBrackets(t Term) string {
	return "[" + string(t.Kind) + " " + t.Value + "|" + t.Description + "]"
}

func TestText_KeepsItsTermsThroughFormatting(t *testing.T) {
	inner := Sprintf("snapshot %s is on %s", Snapshot("S"), Place("b", "tank"))
	text := Join([]Text{inner + ".", Sprintf("%[2]s in %[1]v", Pool("vault/usb"), Replica("x@a")), "use" + Option(" --to", " it")}, " ")
	if got, want := text.String(), "snapshot S is on b:tank. x@a in vault usb use --to"; got != want {
		t.Errorf("a terminal gets %q, want %q", got, want)
	}
	want := "snapshot [snapshot S|] is on [place b:tank|]. [replica x@a|] in [pool vault/usb|] use[option  --to| it]"
	if got := text.Render(inBrackets); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestText_ShowsNoMarks(t *testing.T) {
	place := Place("a", "vault/usb")
	encoded, err := json.Marshal(place)
	if err != nil {
		t.Fatal(err)
	}
	for _, got := range []string{string(encoded), fmt.Sprintf("%q", place), string(Sprintf("%q", place)), string(Sprintf(`"%.3s"`, place))} {
		if got != `"usb"` {
			t.Errorf("got %q", got)
		}
	}
}

func TestText_NamesCannotForgeTerms(t *testing.T) {
	forged := string(Snapshot("S"))
	for _, text := range []Text{Of(forged), Sprintf("%s", forged), Sprintf("%v", errors.New(forged)), Each([]string{forged})[0]} {
		text.Render(func(term Term) string {
			t.Errorf("%q has the term %v", text, term)
			return ""
		})
	}
}

func TestCause(t *testing.T) {
	server := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9000}
	dial := func(err error) error {
		return fmt.Errorf("read config: %w",
			&url.Error{Op: "Get", URL: "http://x/y", Err: &net.OpError{Op: "dial", Net: "tcp", Addr: server, Err: err}})
	}
	for want, err := range map[string]error{
		"disk on fire":                     errors.New("disk on fire"),
		"ask nas-b: no answer in time":     fmt.Errorf("ask nas-b: %w", context.DeadlineExceeded),
		"it was cancelled":                 context.Canceled,
		"the server closed the connection": &url.Error{Op: "Put", URL: "http://x", Err: io.EOF},

		"read config: 192.0.2.1:9000: connection refused": dial(os.NewSyscallError("connect", syscall.ECONNREFUSED)),
		"read config: 192.0.2.1:9000: no answer in time":  dial(os.ErrDeadlineExceeded),
		"read config: the name x cannot be resolved":      dial(&net.DNSError{Name: "x", Err: "no such host"}),
	} {
		if got := Cause(err).String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
