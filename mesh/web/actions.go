package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// actions maps the values of the parameter "do" to the functions that build their forms. Building
// a form changes nothing.
var actions = map[string]func(*Server, *http.Request) (*form.Form, error){
	"service":    (*Server).setService,
	"dismiss":    (*Server).dismissNotice,
	"test-alert": (*Server).sendTestAlert,
	"cancel-job": (*Server).cancelJob,
	"close-job":  (*Server).closeJob,
	"purge":      (*Server).purge,

	"ignore":          (*Server).ignoreFiles,
	"measure-folders": (*Server).measureFolders,
	"measure-vault":   (*Server).measureVault,

	"skip-step":     (*Server).skipStep,
	"accept-copies": (*Server).acceptCopies,
	"test-restore":  (*Server).testRestore,
	"password":      (*Server).changePassword,
	"listen":        (*Server).changeListen,
	"hosts":         (*Server).changeHosts,
	"logout-others": (*Server).logOutOthers,

	"claim":         (*Server).claimOwner,
	"passphrase":    (*Server).changePassphrase,
	"release-owner": (*Server).releaseOwner,
	"protect-owned": (*Server).protectEverywhere,

	"add-channel":      (*Server).addChannel,
	"add-mail-channel": (*Server).addMailChannel,
	"remove-channel":   (*Server).removeChannel,
	"set-report":       (*Server).setReport,
	"send-report":      (*Server).sendReport,
	"snooze":           (*Server).snooze,
	"end-snooze":       (*Server).endSnooze,

	"protect": (*Server).protectShare,
	"sync":    (*Server).syncShares,
	"convert": (*Server).convertFolder,

	"add":       (*Server).addTask,
	"add-local": (*Server).addLocalTask,
	"edit":      withTask((*Server).editTask),
	"rename":    withTask((*Server).renameTask),
	"archive":   (*Server).archiveTask,
	"release":   withTask((*Server).releaseTask),
	"enable":    (*Server).enableTask,
	"disable":   (*Server).disableTask,
	"run":       (*Server).runTask,
	"run-full":  (*Server).runFull,
	"cancel":    (*Server).cancelTask,

	"restore":        (*Server).restoreShare,
	"verify":         (*Server).verifyCopies,
	"repair":         (*Server).repairReplica,
	"delete-replica": (*Server).deleteReplica,
	"forget-share":   (*Server).forgetShare,
	"tidy":           (*Server).tidy,

	"snapshot":        (*Server).createSnapshot,
	"pin":             (*Server).pinSnapshot,
	"unpin":           (*Server).unpinSnapshot,
	"delete-snapshot": (*Server).deleteSnapshot,
	"delete-older":    (*Server).deleteOlderSnapshots,
	"restore-file":    (*Server).restoreFile,
	"undo-restore":    (*Server).undoRestore,
	"restore-files":   (*Server).restoreFiles,

	"acknowledge-newer": (*Server).acknowledgeNewerWork,
	"acknowledge-all":   (*Server).acknowledgeAll,
	"routine":           (*Server).declareRoutine,
	"end-routine":       (*Server).endRoutine,
	"guard":             (*Server).setGuard,

	"add-policy":    (*Server).addPolicy,
	"edit-policy":   (*Server).editPolicy,
	"switch-policy": (*Server).switchPolicy,
	"remove-policy": (*Server).removePolicy,
	"apply":         (*Server).apply,

	"invite": (*Server).invite,
	"revoke": (*Server).revokeInvite,
	"join":   (*Server).join,
	"remove": (*Server).removeAppliance,
	"site":   (*Server).setSite,
	"limit":  (*Server).limitAppliance,
	"drain":  (*Server).drain,
	"keep":   (*Server).keepAppliance,
	"adopt":  (*Server).adoptPool,

	"forget-pool":      (*Server).forgetPool,
	"forget-appliance": (*Server).forgetAppliance,
	"trust":            (*Server).trust,
	"allow":            (*Server).allowPool,
	"deny":             (*Server).denyPool,

	"add-place":      (*Server).addPlace,
	"add-ssh":        (*Server).addSSHServer,
	"add-bucket":     (*Server).addBucket,
	"add-rest":       (*Server).addRESTServer,
	"add-folder":     (*Server).addFolder,
	"add-disk":       (*Server).addDisk,
	"replace-target": (*Server).replaceTarget,

	"place-settings": withPlace((*Server).editPlace),
	"replace-place":  withPlace((*Server).replacePlace),

	"reuse-vault":   (*Server).useVaultAgain,
	"add-vault":     (*Server).addVault,
	"rekey-vault":   withVault((*Server).rekeyVault),
	"confirm-vault": withVault((*Server).confirmVault),
	"change-vault":  (*Server).changeVault,
	"limit-vault":   withVault((*Server).limitVault),
	"check-vault":   withVault((*Server).checkVault),
	"unlock-vault":  withVault((*Server).unlockVault),
	"prune-vault":   withVault((*Server).pruneVault),
	"stop-vault":    withVault((*Server).stopVaultWork),
	"remove-vault":  (*Server).removeVault,
	"recover-vault": (*Server).recoverFromVault,

	"gateway-on":    (*Server).turnGatewayOn,
	"gateway-off":   (*Server).turnGatewayOff,
	"invite-client": (*Server).inviteToGateway,
	"revoke-client": (*Server).revokeGatewayClient,
	"use-gateway":   (*Server).useGateway,
	"leave-gateway": (*Server).leaveGateway,

	"host-vault":       (*Server).hostVault,
	"limit-guest":      (*Server).limitGuest,
	"end-guest":        (*Server).endGuest,
	"add-friend-vault": (*Server).addFriendVault,

	"replace":         (*Server).replaceAppliance,
	"recover":         (*Server).recoverShares,
	"recover-disk":    (*Server).recoverFromDisk,
	"recover-join":    (*Server).joinAsSuccessor,
	"test-recovery":   (*Server).testRecovery,
	"rollback":        (*Server).rollBack,
	"failover":        (*Server).failOver,
	"undo-failover":   (*Server).undoFailover,
	"leave-shares":    (*Server).leaveShares,
	"failback":        (*Server).failBack,
	"undo-handover":   (*Server).undoHandover,
	"handover-shares": (*Server).handOverShares,
}

// act shows the form of an action, or submits it. A form that fails is shown again with its input.
func (s *Server) act(w http.ResponseWriter, r *http.Request, v view, action string) {
	build, known := actions[action]
	if !known {
		s.fail(w, r, problem.Usage("unknown action %q.", shell.Plain(action)))
		return
	}
	built, err := build(s, r)
	if err != nil {
		fault := problem.AsError(err)
		s.write(w, r, "fault", fault.Status(), page{Tab: v.tab, Fault: fault, OtherWay: &otherWay{Label: "Go back", URL: v.url(r)}})
		return
	}
	if v.path == setupPath {
		s.inSetup(built)
	}
	form.JoinGroups(r.Form, built.Fields)
	sessionOf(r.Context()).Data.secrets.Restore(r.Form, built.Fields)
	form.ApplyAnswers(r.Form, built.Fields)
	f := &form.State{Form: built, Action: form.ActionURL(r, built), Back: v.url(r), Hidden: form.CarriedValues(r, built)}
	f.Previewed = cmp.Or(f.Previewed, r.PostFormValue(form.PreviewedParam)) // it lasts until there is another preview
	f.KeepUntouched(r.Form)
	f.Narrow(r)
	status := http.StatusOK
	submitted := r.Method == http.MethodPost && !r.PostForm.Has("preview")
	invalid := f.Parse(r.Form, r.Method == http.MethodPost)
	ctx := context.WithValue(withOrigin(r.Context(), r, built), responseKey{}, response{w, r})
	if submitted && invalid != nil {
		status = http.StatusBadRequest
	} else if submitted {
		s.jobs.closeSuccesses()
		result, err := f.Run(ctx, r.PostFormValue("confirmed"))
		s.Log.Info("web UI action", "do", action, "path", r.URL.Path, "login", sessionOf(ctx).Name, "err", err)
		if err == nil {
			if err := s.recordEndOfSetup(ctx); err != nil {
				s.Log.Warn("end of the set-up not recorded", "err", err)
			}
			nowAndOnRepeat(ctx, func() { sessionOf(ctx).Data.outcome.Store(&result) })
			s.redirect(w, r, cmp.Or(result.Next, f.Back))
			return
		}
		if !errors.Is(err, form.ErrUnconfirmed) {
			status = statusOfRefusal(problem.AsError(err))
		}
	}
	if submitted {
		sessionOf(ctx).Data.secrets.Keep(built.Fields)
	}
	f.LoadPreview(ctx, invalid)
	s.write(w, r, "form", status, page{Tab: v.tab, Data: f})
}

// statusOfRefusal returns the HTTP status of a form that is shown again. A failed run is no fault of the server, and a proxy may
// replace the page of one.
func statusOfRefusal(e *problem.Error) int {
	if e.Exit == problem.ExitTransfer {
		return http.StatusConflict
	}
	return e.Status()
}

// param returns a parameter from the path, the form or the query.
func param(r *http.Request, name string) string { return cmp.Or(r.PathValue(name), r.FormValue(name)) }

func factLines(facts []control.Fact) (list []phrase.Text) {
	for _, f := range facts {
		list = append(list, phrase.Sprintf("%s: %s", f.Name, f.Text))
	}
	return list
}

var dryRun = control.Dry{DryRun: true}
