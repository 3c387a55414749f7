package ownersim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// call sends a request about the named object and returns the last item of the response.
func call[Req, Resp any](ctx context.Context, n *node, route control.Route[Req, Resp], name string, req Req) (Resp, error) {
	var answer struct {
		Item  Resp
		Items json.RawMessage
		problem.Error
	}
	body, err := json.Marshal(req)
	if err != nil {
		return answer.Item, err
	}
	path := pathParameter.ReplaceAllLiteralString(route.Path, url.PathEscape(name))
	body, err = send(ctx, n, route.Method, path, body)
	if err != nil {
		return answer.Item, err
	}
	line, _ := last(bytes.Split(bytes.TrimSpace(body), []byte("\n")))
	if err := json.Unmarshal(line, &answer); err != nil {
		return answer.Item, err
	}
	if answer.Code != "" {
		return answer.Item, &answer.Error
	}
	if answer.Items != nil {
		err = json.Unmarshal(answer.Items, &answer.Item)
	}
	return answer.Item, err
}

// send returns the body of the response to a request.
func send(ctx context.Context, n *node, method, path string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://localhost"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := n.Request(request)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return response, err
}

// errorOf discards the response of a call.
func errorOf[Resp any](_ Resp, err error) error { return err }

// outcome returns the error of a call or of the operation that it followed.
func outcome(o control.Operation, err error) error {
	if err == nil && o.Error != nil {
		return o.Error
	}
	return err
}

// onShare returns a route with the share in its query.
func onShare[Req, Resp any](route control.Route[Req, Resp]) control.Route[Req, Resp] {
	route.Path += "?share={share}"
	return route
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*problem.Error](err)
	return ok && e.Code == code
}

func (s *sim) status(n *node) control.Status {
	st, err := call(s.t.Context(), n, control.RouteStatus, "", control.StatusRequest{})
	s.must(err)
	return st
}
