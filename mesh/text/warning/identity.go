package warning

import (
	"cmp"
	"regexp"

	"btrmesh/mesh/core/control"
)

// subjectName matches each name in a subject such as "photos@nas-a on nas-b:tank".
var subjectName = regexp.MustCompile(`[^ :@]+`)

// identify sets the identity under which the cause of each condition is alerted. It has the IDs of members in place of
// their names, so that renaming a member neither resolves nor raises an alert.
func (svc *Service) identify(conditions []control.Condition) {
	if len(conditions) == 0 {
		return
	}
	members := svc.Members.Snapshot()
	ids := map[string]string{}
	for id := range members.Removed {
		ids[members.Name(id)] = id.Short()
	}
	for id := range members.Members {
		ids[members.Name(id)] = id.Short()
	}
	ids[svc.Name()] = svc.Me.Short()
	for i, c := range conditions {
		cause := c.CauseID()
		cause.Subject = subjectName.ReplaceAllStringFunc(cause.Subject, func(name string) string { return cmp.Or(ids[name], name) })
		conditions[i].Scope.Alert = cause
	}
}
