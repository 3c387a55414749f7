package ownersim

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"

	"btrmesh/mesh/control"
)

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// call sends a request about the named object and returns the last item of the response.
func call[Req, Resp any](ctx context.Context, n *node, route control.Route[Req, Resp], name string, req Req) (Resp, error) {
	var answer struct {
		Item Resp
		control.Error
	}
	body, err := json.Marshal(req)
	if err != nil {
		return answer.Item, err
	}
	path := pathParameter.ReplaceAllLiteralString(route.Path, url.PathEscape(name))
	request, err := http.NewRequestWithContext(ctx, route.Method, "http://localhost"+path, bytes.NewReader(body))
	if err != nil {
		return answer.Item, err
	}
	body, err = n.Request(request)
	if ctx.Err() != nil {
		return answer.Item, ctx.Err()
	}
	if err != nil {
		return answer.Item, err
	}
	line, _ := last(bytes.Split(bytes.TrimSpace(body), []byte("\n")))
	if err := json.Unmarshal(line, &answer); err != nil || answer.Code == "" {
		return answer.Item, err
	}
	return answer.Item, &answer.Error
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

func (s *sim) status(n *node) control.Status {
	st, err := call(s.t.Context(), n, control.RouteStatus, "", control.StatusRequest{})
	s.must(err)
	n.tasks = st.Send
	for _, t := range n.tasks {
		n.names[taskName{t.Name, t.Share}] = true
	}
	return st
}
