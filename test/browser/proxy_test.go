//go:build root

package browser

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// proxyName resolves to 127.0.0.1 in the test's browser. Unlike localhost, it is not a secure context.
const proxyName = "nas.test"

// writeCertificate writes a new certificate and its key to one file, and returns the certificate.
func writeCertificate(t *testing.T, file string) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{DNSNames: []string{proxyName}, IPAddresses: []net.IP{{127, 0, 0, 1}}, NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	check(t, os.WriteFile(file, slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})), 0o600))
	return certificate
}

// startNginx runs nginx with the given server blocks until the test ends. One of them must listen on address.
func startNginx(t *testing.T, address, servers string) {
	t.Helper()
	dir := t.TempDir()
	writeCertificate(t, filepath.Join(dir, "tls.pem"))
	check(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(`
		daemon off; master_process off; pid nginx.pid; events {}
		http {
			access_log off; ssl_certificate tls.pem; ssl_certificate_key tls.pem;
			client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
			`+servers+`
		}`), 0o600))
	nginx := exec.Command("nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	nginx.Stderr = t.Output()
	if err := nginx.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { check(t, errors.Join(nginx.Process.Signal(syscall.SIGTERM), nginx.Wait())) })
	eventually(t, "nginx", func() bool {
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	})
}

//test:full
func TestNginx_LoginAndLiveUpdates(t *testing.T) {
	manual, err := os.ReadFile("../../docs/reference/installation.md")
	check(t, err)
	documented := string(regexp.MustCompile("(?s)```nginx(.*?)```").FindSubmatch(manual)[1])
	const bare = "location /btrmesh/ { proxy_pass http://127.0.0.1:8485; }"
	proxies := []struct{ scheme, address, location string }{
		{"http", free(t), bare},
		{"http", free(t), "location /btrmesh/ { proxy_pass http://127.0.0.1:8485/; proxy_set_header Host $host; }"},
		{"https", free(t), bare},
		{"https", free(t), documented},
	}
	named := func(address string) string { return strings.Replace(address, "127.0.0.1", proxyName, 1) }
	upstream := free(t)
	a := start(t, "nas-a", fmt.Sprintf("web.listen = %q", upstream), `web.base_path = "/btrmesh"`,
		fmt.Sprintf("web.hosts = [%q, %q]", named(proxies[0].address), named(proxies[1].address)))
	a.setPassword(t)
	var servers strings.Builder
	for _, p := range proxies {
		listen := p.address
		if p.scheme == "https" {
			listen += " ssl"
		}
		fmt.Fprintf(&servers, "server { listen %s; %s }\n", listen, strings.ReplaceAll(p.location, "127.0.0.1:8485", upstream))
	}
	startNginx(t, proxies[len(proxies)-1].address, servers.String())

	page := openBrowser(t, a, "status of 401") // an event stream may outlive its session
	for _, p := range proxies {
		page.at = p.scheme + "://" + named(p.address) + "/btrmesh"
		page.open("/")
		page.set("Password", "correct horse")
		page.click("Log in", "Send")
		page.waitFor(`document.getElementById("live").innerText === "This page is live."`)
		a.run(t, "service", "off")
		page.waitForText("service is off")
		page.submit("Turn it on")
		a.wantStored(t, "status", `"service_on":true`)
		page.click("Log out")
	}

	for name, change := range map[string]func(*http.Request){
		"unlisted host": func(r *http.Request) { r.Host = "other.test" },
		"unlisted port": func(r *http.Request) { r.Header.Set("Origin", "http://"+proxyName) },
		"cross-site": func(r *http.Request) {
			r.Header.Set("Origin", "http://"+named(proxies[0].address))
			r.Header.Set("Sec-Fetch-Site", "cross-site")
		},
	} {
		r, err := http.NewRequest(http.MethodPost, "http://"+proxies[1].address+"/btrmesh/login", nil)
		check(t, err)
		change(r)
		answer, err := visitor(t).Do(r)
		if err != nil {
			t.Fatal(err)
		}
		check(t, answer.Body.Close())
		if answer.StatusCode != http.StatusForbidden {
			t.Errorf("%s: status %d, want 403", name, answer.StatusCode)
		}
	}
}

//test:full
func TestSettings_AddressAndCertificate(t *testing.T) {
	file, address := filepath.Join(t.TempDir(), "web.pem"), free(t)
	first := writeCertificate(t, file)
	port := strings.TrimPrefix(address, "127.0.0.1")
	a := start(t, "nas-a", fmt.Sprintf("web.listen = %q\nweb.certificate = %q\nweb.hosts = %q", port, file, proxyName))
	a.wantRefusal(t, "btrmesh web password", "web", "url")
	a.wantRefusal(t, "web.listen", "web", "listen", "off")
	a.setPassword(t)
	if link := a.run(t, "web", "url"); !strings.HasPrefix(link, "https://"+proxyName+port) || strings.Contains(link, "\n") {
		t.Errorf("web url printed %s", link)
	}
	wantCertificate := func(when string, want []byte) {
		c, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(when, err)
		}
		if !bytes.Equal(c.ConnectionState().PeerCertificates[0].Raw, want) {
			t.Errorf("%s: the server presents another certificate", when)
		}
		check(t, c.Close())
	}
	wantCertificate("at the start", first)
	check(t, os.Truncate(file, 0))
	wantCertificate("during a renewal", first)
	a.wantRefusal(t, "web.certificate", "daemon", "--check", "--config", a.ConfigFile(), "--state", filepath.Join(t.TempDir(), "state"))
	wantCertificate("after a renewal", writeCertificate(t, file))
}
