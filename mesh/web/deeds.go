package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// do makes the change that a button asks for by its value. It returns where to go on, empty
// for the page that the button is on, and what was done if the page does not show it.
func (s *Server) do(r *http.Request, what string) (to, said string, err error) {
	ctx, field := r.Context(), r.PostFormValue
	task, replica, pool, appliance := field("task"), r.PathValue("replica"), field("pool"), field("appliance")
	switch what {
	case "service":
		_, err = s.API.Service(ctx, control.SetService{On: field("on") != ""})
	case "enable":
		_, err = s.API.EnableTask(ctx, control.TaskRequest{Task: task})
	case "disable":
		_, err = s.API.DisableTask(ctx, control.DisableTask{Task: task})
	case "run":
		_, err = s.API.RunTask(ctx, control.RunTask{Task: task})
	case "cancel":
		_, err = s.API.CancelTask(ctx, control.CancelTask{Task: task})
	case "add":
		made, err := s.API.AddTask(ctx, newTaskOf(r))
		return pageOf(made.Task), "", err
	case "edit":
		patch, _ := json.Marshal(settingsOf(r))
		_, err = s.API.EditTask(ctx, control.EditTask{Task: r.PathValue("task"), Set: patch})
	case "restore":
		made, err := s.API.RestoreReplica(ctx, control.RestoreReplica{Replica: replica, Snapshot: field("snapshot"), As: field("as")})
		return "", say.Restored(made), err
	case "promote":
		if err := typed(r, field("share")); err != nil {
			return "", "", err
		}
		made, err := s.API.PromoteReplica(ctx, control.PromoteReplica{Replica: replica})
		return "", say.Promoted(made), err
	case "reverse":
		made, err := s.API.ReverseReplica(ctx, control.ReverseReplica{Replica: replica, Pool: pool, EverySeconds: number(r, "every")})
		return pageOf(made.Task), "", err
	case "verify", "compare":
		return s.verify(ctx, control.VerifyReplica{Replica: replica, Deep: what == "compare"})
	case "invite":
		made, err := s.API.Invite(ctx, control.CreateInvite{ReceiveInto: field("receive_into")})
		if err == nil {
			sessionOf(ctx).invite.Store(&made)
		}
		return "/appliances#pair", "", err
	case "revoke":
		_, err = s.API.RevokeInvite(ctx, control.InviteRequest{Number: uint64(number(r, "invite"))})
	case "join":
		_, err = s.API.Join(ctx, joinOf(field("line"), field("receive_into")))
	case "remove":
		if err := typed(r, appliance); err != nil {
			return "", "", err
		}
		_, err = s.API.RemoveAppliance(ctx, control.RemoveAppliance{Appliance: appliance})
	case "allow":
		_, err = s.API.AllowPool(ctx, control.AllowPool{Pool: pool, Appliance: appliance})
	case "deny":
		_, err = s.API.DenyPool(ctx, control.DenyPool{Pool: pool, Appliance: appliance})
	default:
		err = control.Usage("there is no %q to do.", control.Plain(what))
	}
	return "", "", err
}

// pageOf is where a task is shown; nil: there is none.
func pageOf(t *control.Task) string {
	if t == nil {
		return ""
	}
	return "/tasks/" + url.PathEscape(t.Name)
}

// act does what the form of a view asks for. What cannot be done is said where it was asked.
func (s *Server) act(w http.ResponseWriter, r *http.Request, v view) {
	what, one := r.PostFormValue("do"), sessionOf(r.Context())
	to, said, err := s.do(r, what)
	s.Log.Info("asked for on the page", "do", what, "path", r.URL.Path, "login", one.name, "err", err)
	if err != nil {
		s.show(w, r, v, control.AsError(err))
		return
	}
	one.said.Store(said)
	http.Redirect(w, r, cmp.Or(to, r.URL.RequestURI()), http.StatusSeeOther)
}

// typed tells whether the name that a deed cannot undo for was typed.
func typed(r *http.Request, name string) error {
	if name == "" || strings.TrimSpace(r.PostFormValue("typed")) != name {
		return fail.NotConfirmed(name)
	}
	return nil
}

// number reads a field; 0: it is empty, -1: it is no number, which the API refuses.
func number(r *http.Request, field string) int64 {
	text := strings.TrimSpace(r.FormValue(field))
	n, err := strconv.ParseInt(cmp.Or(text, "0"), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// settingsOf reads what can be set of a task. The limit is in MiB/s.
func settingsOf(r *http.Request) control.TaskSettings {
	return control.TaskSettings{
		EverySeconds: number(r, "every"), KeepSource: number(r, "keep_source"), KeepTarget: strings.TrimSpace(r.FormValue("keep_target")),
		LimitBytesPerSecond: number(r, "limit") << 20, Window: strings.TrimSpace(r.FormValue("window")),
	}
}

func newTaskOf(r *http.Request) control.AddTask {
	return control.AddTask{Share: r.FormValue("share"), To: r.FormValue("to"), Pool: r.FormValue("pool"), TaskSettings: settingsOf(r)}
}

// joinOf reads the line that the other appliance shows: btrmesh pair join CODE --at HOST.
func joinOf(line, into string) control.JoinMesh {
	words := strings.Fields(line)
	join := control.JoinMesh{ReceiveInto: into}
	if at := slices.Index(words, "--at"); at >= 0 && at+1 < len(words) {
		join.Address = words[at+1]
		words = slices.Delete(words, at, at+2)
	}
	if len(words) > 0 {
		join.Code = words[len(words)-1]
	}
	return join
}

// errLeft ends following what goes on without us.
var errLeft = errors.New("it goes on")

// verify begins a verification. A quick one has ended when the page comes back; of the other
// it shows how far it is.
func (s *Server) verify(ctx context.Context, req control.VerifyReplica) (to, said string, err error) {
	err = s.API.VerifyReplica(context.WithoutCancel(ctx), req, func(o control.Operation) error {
		switch {
		case o.Error != nil:
			return o.Error
		case o.Verified != nil:
			said = new(say.Style).Verified(o)
			return nil
		}
		return errLeft
	})
	if errors.Is(err, errLeft) {
		err = nil
	}
	return "", said, err
}
