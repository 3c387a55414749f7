package api

import (
	"context"

	"btrmesh/mesh/control"
)

// Notices lists the current notices, including dismissed ones.
func (a *API) Notices(ctx context.Context, _ control.None) ([]control.Notice, error) {
	st, err := a.unfilteredStatus(ctx)
	if err != nil {
		return nil, err
	}
	return a.svc.Monitor.Notices(st.Warnings)
}

// DismissNotice hides or shows notices and returns them.
func (a *API) DismissNotice(ctx context.Context, req control.DismissNotice) ([]control.Notice, error) {
	notices, err := a.Notices(ctx, control.None{})
	if err != nil {
		return nil, err
	}
	return a.svc.Monitor.Dismiss(notices, req)
}
