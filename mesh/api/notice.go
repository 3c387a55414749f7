package api

import (
	"context"
	"slices"

	"btrmesh/mesh/core/control"
)

// Notices lists the current notices, including dismissed ones.
func (a *API) Notices(ctx context.Context, _ control.None) ([]control.Notice, error) {
	st, err := a.unfilteredStatus(ctx, nil)
	if err != nil {
		return nil, err
	}
	snoozes, err := a.svc.Warnings.Snoozes()
	if err != nil {
		return nil, err
	}
	return a.svc.Warnings.Notices(slices.Concat(st.Warnings, a.alertNotices(snoozes)))
}

// DismissNotice hides or shows notices and returns them.
func (a *API) DismissNotice(ctx context.Context, req control.DismissNotice) ([]control.Notice, error) {
	notices, err := a.Notices(ctx, control.None{})
	if err != nil {
		return nil, err
	}
	return a.svc.Warnings.Dismiss(notices, req)
}
