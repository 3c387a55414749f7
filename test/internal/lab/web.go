package lab

import (
	"fmt"
	"strings"
)

// LogIn logs in to the web UI and returns the session cookie.
func (a *Appliance) LogIn() string {
	a.T.Helper()
	_, path, _ := strings.Cut(a.Must("web", "url"), ":8485")
	_, cookie, found := strings.Cut(a.Page(strings.TrimSpace(path), ""), "Set-Cookie: ")
	if !found {
		a.T.Fatal("the link does not log in")
	}
	cookie, _, _ = strings.Cut(cookie, ";")
	return cookie
}

// Page requests a web UI path from inside the appliance's namespace and returns the response, including
// its headers.
func (a *Appliance) Page(path, cookie string) string {
	a.T.Helper()
	request := fmt.Sprintf("GET %s HTTP/1.0\r\nHost: 127.0.0.1\r\nCookie: %s\r\n\r\n", path, cookie)
	const script = `exec 3<>/dev/tcp/127.0.0.1/8485; printf %s "$0" >&3; cat <&3`
	answer, err := a.Inside("bash", "-c", script, request).Output()
	if err != nil {
		a.T.Fatal(err)
	}
	return string(answer)
}
