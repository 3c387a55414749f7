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

// do performs the action named by a form's submit button. It returns the URL to redirect to (empty
// for the current page) and an optional confirmation message.
func (s *Server) do(r *http.Request, action string) (to, notice string, err error) {
	ctx, field := r.Context(), r.PostFormValue
	task, replica, pool, appliance := field("task"), r.PathValue("replica"), field("pool"), field("appliance")
	switch action {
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
		made, err := s.API.RestoreReplica(ctx, control.RestoreReplica{
			Replica: replica, Snapshot: field("snapshot"), As: field("as"),
		})
		return "", say.Restored(made), err
	case "promote":
		if err := checkConfirmation(r, field("share")); err != nil {
			return "", "", err
		}
		made, err := s.API.PromoteReplica(ctx, control.PromoteReplica{Replica: replica})
		return "", say.Promoted(made), err
	case "reverse":
		made, err := s.API.ReverseReplica(ctx, control.ReverseReplica{
			Replica: replica, Pool: pool, EverySeconds: number(r, "every"),
		})
		return pageOf(made.Task), "", err
	case "verify", "compare":
		return s.verify(ctx, control.VerifyReplica{Replica: replica, Deep: action == "compare"})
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
		if err := checkConfirmation(r, appliance); err != nil {
			return "", "", err
		}
		_, err = s.API.RemoveAppliance(ctx, control.RemoveAppliance{Appliance: appliance})
	case "allow":
		_, err = s.API.AllowPool(ctx, control.AllowPool{Pool: pool, Appliance: appliance})
	case "deny":
		_, err = s.API.DenyPool(ctx, control.DenyPool{Pool: pool, Appliance: appliance})
	default:
		err = control.Usage("unknown action %q.", control.Plain(action))
	}
	return "", "", err
}

// pageOf returns the URL path of a task, or "" if t is nil.
func pageOf(t *control.Task) string {
	if t == nil {
		return ""
	}
	return "/tasks/" + url.PathEscape(t.Name)
}

// act handles a form submission. If the action fails, it renders the same view with the error.
func (s *Server) act(w http.ResponseWriter, r *http.Request, v view) {
	action, one := r.PostFormValue("do"), sessionOf(r.Context())
	to, notice, err := s.do(r, action)
	s.Log.Info("web UI action", "do", action, "path", r.URL.Path, "login", one.name, "err", err)
	if err != nil {
		s.show(w, r, v, control.AsError(err))
		return
	}
	one.notice.Store(notice)
	http.Redirect(w, r, cmp.Or(to, r.URL.RequestURI()), http.StatusSeeOther)
}

// checkConfirmation returns an error unless the user typed name to confirm an irreversible action.
func checkConfirmation(r *http.Request, name string) error {
	if name == "" || strings.TrimSpace(r.PostFormValue("typed")) != name {
		return fail.NotConfirmed(name)
	}
	return nil
}

// number parses an integer form field. It returns 0 for an empty field and -1, which the API
// rejects, for invalid input.
func number(r *http.Request, field string) int64 {
	text := strings.TrimSpace(r.FormValue(field))
	n, err := strconv.ParseInt(cmp.Or(text, "0"), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// settingsOf parses the task settings of a form. The form gives the bandwidth limit in MiB/s.
func settingsOf(r *http.Request) control.TaskSettings {
	return control.TaskSettings{
		EverySeconds: number(r, "every"), KeepSource: number(r, "keep_source"),
		KeepTarget:          strings.TrimSpace(r.FormValue("keep_target")),
		LimitBytesPerSecond: number(r, "limit") << 20, Window: strings.TrimSpace(r.FormValue("window")),
	}
}

func newTaskOf(r *http.Request) control.AddTask {
	return control.AddTask{
		Share: r.FormValue("share"), To: r.FormValue("to"), Pool: r.FormValue("pool"), TaskSettings: settingsOf(r),
	}
}

// joinOf parses a pasted invite command: btrmesh pair join CODE --at HOST.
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

// errDetached stops following an operation, which continues in the background.
var errDetached = errors.New("operation continues in the background")

// verify starts a verification. It returns the result of a quick verification. A deep one
// continues in the background, and the replica page shows its progress.
func (s *Server) verify(ctx context.Context, req control.VerifyReplica) (to, notice string, err error) {
	err = s.API.VerifyReplica(context.WithoutCancel(ctx), req, func(o control.Operation) error {
		switch {
		case o.Error != nil:
			return o.Error
		case o.Verified != nil:
			notice = new(say.Style).Verified(o)
			return nil
		}
		return errDetached
	})
	if errors.Is(err, errDetached) {
		err = nil
	}
	return "", notice, err
}
