package warning

import (
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/apiview"
)

// conversionConditions reports the shares that may lack late writes to their former folders.
func (svc *Service) conversionConditions() (list []control.Condition) {
	for _, u := range svc.Conversions.Unfinished() {
		finish := shell.Command("stop any program that uses the former folder, and run: sudo btrmesh share convert %s", u.Pool+":"+u.Share)
		list = append(list, apiview.Condition("share.conversion_unfinished", u.Share, control.Degraded, []string{finish},
			"the conversion of %s is unfinished, so it may lack late writes: %s.", u.Share, shell.Plain(u.Cause.Error())))
	}
	return list
}
