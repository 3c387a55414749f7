package s3test

import (
	"encoding/hex"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const garageConfig = `
metadata_dir = "meta"
data_dir = "data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:9001"
rpc_public_addr = "127.0.0.1:9001"
rpc_secret = "0000000000000000000000000000000000000000000000000000000000000001"

[s3_api]
s3_region = "garage"
api_bind_addr = "` + serverAddress + `"
`

// StartGarage is like StartReal for Garage, which has no versions and only the account of the result's Credentials.
// After a call of fill, the bucket is over its quota.
func StartGarage(tb testing.TB) (server *Server, fill func()) {
	tb.Helper()
	programs := realServers(tb)
	if programs == "" {
		fake := Start(tb, Options{})
		isUpload := func(r *http.Request) bool { return r.Method == http.MethodPut }
		refusal := Refuse(http.StatusForbidden, "AccessDenied", "Forbidden: Bucket size quota is reached")
		return &fake.Server, func() { fake.Inject(When(isUpload, refusal)) }
	}
	box := newSandbox(tb, "GARAGE_CONFIG_FILE=garage.toml", "RUST_LOG=warn")
	box.must(os.WriteFile(filepath.Join(box.dir, "garage.toml"), []byte(garageConfig), 0o600))
	garage := filepath.Join(programs, "garage")
	server = new(newServer(box.start(garage, "server"), Options{}))
	box.await(func() error { return box.run(garage, "status") })
	node, err := os.ReadFile(filepath.Join(box.dir, "meta/node_key.pub"))
	box.must(err)
	box.must(box.run(garage, "layout", "assign", "--zone", "test", "--capacity", "1G", hex.EncodeToString(node)))
	box.must(box.run(garage, "layout", "apply", "--version", "1"))
	box.await(func() error { return box.run(garage, "bucket", "create", bucketName) })
	box.must(box.run(garage, "key", "create", "writer"))
	box.must(box.run(garage, "bucket", "allow", "--read", "--write", bucketName, "--key", "writer"))
	var printed strings.Builder
	box.must(box.inside(box.command(&printed, garage, []string{"key", "info", "--show-secret", "writer"}).Run))
	server.Credentials = printed.String()
	return server, func() { box.must(box.run(garage, "bucket", "set-quotas", bucketName, "--max-size", "1")) }
}
