package web

import (
	"net/url"
	"strings"
	"testing"

	"btrmesh/mesh/web/form"
)

func TestSSHAccountFields(t *testing.T) {
	for _, c := range []struct{ server, user, folder, want string }{
		{"Box.example.org ", "ada", "", "sftp:ada@box.example.org:nas-a"},
		{"box:23", "ada@home", "/backup/my nas", "sftp://ada%40home@box:23//backup/my%20nas"},
		{"ada@box", "", "22:x", "sftp://ada@box:22/22:x"},
		{"2001:db8::1", "ada", "v", "sftp://ada@[2001:db8::1]:22/v"},
		{"[2001:db8::1]:23", "ada", "v", "sftp://ada@[2001:db8::1]:23/v"},
		{server: "", user: "ada"},
		{server: "box", user: " "},
		{server: "box:ssh", user: "ada"},
		{server: "box/backup", user: "ada"},
		{server: "sftp://box", user: "ada"},
		{server: "ada:secret@box", user: "ada"},
		{server: "box", user: "ada", folder: "~/vault"},
	} {
		a := &vaultAccess{}
		server, user, folder := a.sshAccountFields("nas-a")
		f := &form.State{Form: &form.Form{Fields: []*form.Field{server, user, folder}}}
		err := f.Parse(url.Values{"server": {c.server}, "user": {c.user}, "folder": {c.folder}}, true)
		if isRefused := err != nil; isRefused != (c.want == "") || !isRefused && a.Location != c.want {
			t.Errorf("%+v: %q, %v", c, a.Location, err)
		}
		if strings.Contains(server.Shown(), "secret") {
			t.Errorf("%+v: the page repeats the password", c)
		}
	}
}
