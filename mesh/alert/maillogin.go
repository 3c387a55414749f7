package alert

import (
	"errors"
	"fmt"
	"net/textproto"
	"slices"
	"strings"

	"github.com/wneessen/go-mail/smtp"
)

// mailLogin logs in with the first of its methods that the server offers. Servers also offer methods
// that an account cannot use: a challenge needs the password in a form that many do not store. PLAIN
// and LOGIN therefore come first, which is safe because a login always has verified TLS.
type mailLogin struct {
	smtp.Auth // the chosen method

	methods []loginMethod
	offered []string // by the server in the last attempt
}

type loginMethod struct {
	name string
	auth smtp.Auth
}

func (s mailServer) passwordLogin() *mailLogin {
	return &mailLogin{methods: append([]loginMethod{
		{"PLAIN", smtp.PlainAuth("", s.user, s.password, s.host, false)},
		{"LOGIN", smtp.LoginAuth(s.user, s.password, s.host, false)},
	}, s.challengeLogin().methods...)}
}

func (s mailServer) challengeLogin() *mailLogin {
	return &mailLogin{methods: []loginMethod{
		{"SCRAM-SHA-256", smtp.ScramSHA256Auth(s.user, s.password)},
		{"SCRAM-SHA-1", smtp.ScramSHA1Auth(s.user, s.password)},
		{"NTLM", smtp.NTLMAuth(s.user, s.password, "")},
		{"CRAM-MD5", smtp.CRAMMD5Auth(s.user, s.password)},
	}}
}

// choose returns the first method that is offered.
func (l *mailLogin) choose(offered []string) (loginMethod, bool) {
	for _, m := range l.methods {
		if slices.ContainsFunc(offered, func(name string) bool { return strings.EqualFold(name, m.name) }) {
			return m, true
		}
	}
	return loginMethod{}, false
}

// Start implements smtp.Auth.
func (l *mailLogin) Start(server *smtp.ServerInfo) (string, []byte, error) {
	l.offered = server.Auth
	method, ok := l.choose(l.offered)
	if !ok {
		return "", nil, fmt.Errorf("the server offers no supported login method, only %q", l.offered)
	}
	l.Auth = method.auth
	return l.Auth.Start(server)
}

// mayRetryWith reports whether err is a refusal of l, and other would use a different method.
func (l *mailLogin) mayRetryWith(other *mailLogin, err error) bool {
	const unsupported, tooWeak, invalid = 504, 534, 535 // RFC 4954
	reply, ok := errors.AsType[*textproto.Error](err)
	if !ok || !slices.Contains([]int{unsupported, tooWeak, invalid}, reply.Code) {
		return false
	}
	tried, _ := l.choose(l.offered)
	next, ok := other.choose(l.offered)
	return ok && next.name != tried.name
}
