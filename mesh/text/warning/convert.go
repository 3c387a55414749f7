package warning

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
)

// conversionConditions reports the shares that may lack late writes to their former folders.
func (svc *Service) conversionConditions() (list []control.Condition) {
	for _, u := range svc.Conversions.Unfinished() {
		finish := hint.ShareConvert.For(u.Pool + ":" + u.Share).Intro("stop any program that uses the former folder, and run")
		list = append(list, apiview.Condition(warncode.ShareConversionUnfinished, phrase.Of(u.Share), hint.List{finish},
			"the conversion of %s is unfinished, so it may lack late writes: %s.", u.Share, shell.Plain(u.Cause.Error())))
	}
	return list
}
