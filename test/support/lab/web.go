package lab

import (
	"fmt"
	"net/url"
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
	return a.askWeb(fmt.Sprintf("GET %s HTTP/1.0\r\nHost: 127.0.0.1\r\nCookie: %s\r\n\r\n", path, cookie))
}

// Submit is like Page, but posts a form and follows a redirection.
func (a *Appliance) Submit(path, cookie string, form url.Values) string {
	a.T.Helper()
	body := form.Encode()
	answer := a.askWeb(fmt.Sprintf("POST %s HTTP/1.0\r\nHost: 127.0.0.1\r\nCookie: %s\r\n"+
		"Content-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s", path, cookie, len(body), body))
	if _, location, isRedirected := strings.Cut(answer, "\r\nLocation: "); isRedirected {
		return a.Page(strings.Fields(location)[0], cookie)
	}
	return answer
}

func (a *Appliance) askWeb(request string) string {
	a.T.Helper()
	const script = `exec 3<>/dev/tcp/127.0.0.1/8485; printf %s "$0" >&3; cat <&3`
	answer, err := a.Inside("bash", "-c", script, request).Output()
	if err != nil {
		a.T.Fatal(err)
	}
	return string(answer)
}
