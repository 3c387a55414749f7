package mesh_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/places"
	"btrmesh/stream"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

// hostileResponder is a node that gives arbitrary answers to status queries.
type hostileResponder struct {
	*mesh.Node
	answer func(places.Request) ([]byte, error)
}

func (l hostileResponder) Answer(_ context.Context, _ certs.ID, q wire.Query) (wire.Answer, error) {
	var req places.Request
	if err := json.Unmarshal(q.Body, &req); err != nil {
		return wire.Answer{}, err
	}
	body, err := l.answer(req)
	return wire.Answer{Body: body}, err
}

//test:full
func TestStatus_BoundsHostileAnswers(t *testing.T) {
	const body = 60 << 10
	page := func(item string, more bool) []byte {
		items := make([]string, body/(len(item)+1)-1)
		for i := range items {
			items[i] = item
		}
		return fmt.Appendf(nil, `{"items":[%s],"more":%t}`, strings.Join(items, ","), more)
	}
	answers := map[string]func(places.Request) ([]byte, error){
		"garbage":          func(places.Request) ([]byte, error) { return []byte(meshtest.Blob(1, body)), nil },
		"nothing":          func(places.Request) ([]byte, error) { return nil, nil },
		"null":             func(places.Request) ([]byte, error) { return []byte("null"), nil },
		"deep":             func(places.Request) ([]byte, error) { return []byte(strings.Repeat("[", body)), nil },
		"items of no sort": func(places.Request) ([]byte, error) { return page(`7`, false), nil },
		"empty pages":      func(places.Request) ([]byte, error) { return []byte(`{"items":[],"more":true}`), nil },
		"endless pages":    func(places.Request) ([]byte, error) { return page(`{}`, true), nil },
	}
	for name, answer := range answers {
		t.Run(name, func(t *testing.T) {
			meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
				t := f.T
				a, c := f.Nodes[0], f.Nodes[2]
				defer replaceResponder(f, f.Nodes[1], answer)()
				f.WantSeen(meshtest.RecoveryTimeout, control.Online, []*meshtest.Member{a}, f.Nodes)
				asked := time.Now()
				st := a.Overview()
				if took := time.Since(asked); took > 2*time.Second {
					t.Errorf("status took %s", took)
				}
				if len(st.Pools) > 2+places.MaxItems || len(st.MeshTasks) > places.MaxItems {
					t.Errorf("%d pools and %d tasks of one appliance", len(st.Pools), len(st.MeshTasks))
				}
				if !slices.ContainsFunc(st.Pools, func(p control.Pool) bool { return p.Appliance == c.Name }) {
					t.Error("the pool of nas-c is not shown")
				}
			})
		})
	}
}

// replaceResponder replaces m with an endpoint that responds to queries with answer. The returned function stops it.
func replaceResponder(f *meshtest.Cluster, m *meshtest.Member, answer func(places.Request) ([]byte, error)) func() {
	f.T.Helper()
	m.Halt()
	f.Silence(m, false)
	endpoint, err := stream.Listen(stream.Config{
		Identity: m.Identity, Conn: m.Conn, Name: m.Engine.Name, Version: "test", Member: m.Members.Has, Records: m.Members,
		Pairing: func() bool { return false }, Addresses: m.Peers.Addresses, Handler: hostileResponder{m.Daemon.Node, answer}, Log: m.Engine.Log,
	})
	if err != nil {
		f.T.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- endpoint.Run(ctx) }()
	return func() {
		stop()
		if err := <-ended; err != nil {
			f.T.Error(err)
		}
		f.Silence(m, true)
	}
}
