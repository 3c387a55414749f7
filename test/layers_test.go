package test

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// layers says which of our packages each package may import. A package that is
// not listed fails the test: a new one has to state its place first.
var layers = map[string][]string{
	"cmd/btrmesh/demo": {"btrfs", "btrfs/image", "mesh/core/control", "mesh/text/say"},
	"cmd/btrmesh": {
		"cmd/btrmesh/demo", "cmd/btrmesh/internal/conf", "cmd/btrmesh/internal/unpack", "btrfs", "internal/machine/mounts",
		"btrfs/receive", "btrfs/sendstream", "certs", "mesh", "mesh/alert", "mesh/api", "mesh/core/control", "mesh/cluster/peers",
		"mesh/core/plan", "mesh/core/pools", "mesh/text/say", "files/browse", "vault/recoverykey", "stream", "stream/transfer", "stream/wire",
		"files/ondisk",
		"vault/sftp",
	},
	"mesh": {
		"btrfs", "btrfs/receive", "btrfs/sendstream", "certs", "mesh/alert", "mesh/api", "mesh/core/control",
		"mesh/cluster/discover", "mesh/cluster/gossip", "mesh/core/hook", "mesh/cluster/member", "mesh/api/metrics", "mesh/cluster/peers", "mesh/core/plan", "mesh/core/pools",
		"mesh/core/runs", "mesh/web", "mesh/core/platform", "state", "state/task", "stream", "stream/transfer", "stream/wire",
		"files/browse", "vault/recoverykey",
	},
	"mesh/alert": {"mesh/core/control", "mesh/core/plan", "state"},
	"mesh/api": {
		"btrfs", "btrfs/digest", "btrfs/receive", "certs", "files/browse", "btrfs/snapshot/nesting", "mesh/alert", "mesh/core/control",
		"mesh/cluster/discover", "mesh/cluster/member", "mesh/cluster/peers", "mesh/core/plan", "mesh/core/pools", "mesh/core/runs", "mesh/text/say", "state",
		"stream", "stream/transfer", "stream/wire", "vault/recoverykey", "vault/repo", "stream/gateway",
		"files/ondisk", "btrfs/filetree", "files/foldersize",
		"vault/sftp",
	},
	"mesh/core/control":     {"btrfs", "certs", "state/task"},
	"mesh/cluster/discover": {"certs"},
	"mesh/cluster/gossip":   {"certs"},
	"mesh/core/hook":        {},
	"mesh/api/metrics":      {"mesh/api", "mesh/core/control", "state", "state/task", "stream/wire"},
	"mesh/cluster/member":   {"certs", "state", "stream", "stream/transfer", "stream/wire"},
	"mesh/cluster/peers": {
		"certs", "mesh/core/control", "mesh/cluster/discover", "mesh/cluster/gossip", "mesh/cluster/member", "state", "stream", "stream/gateway",
		"stream/transfer", "stream/wire",
	},
	"mesh/core/plan": {"btrfs", "certs", "mesh/core/control"},
	"mesh/core/pools": {
		"btrfs", "btrfs/receive", "btrfs/sendstream", "certs", "mesh/core/control", "stream", "stream/transfer", "stream/wire",
		"internal/scramble",
	},
	"mesh/core/runs": {
		"btrfs", "btrfs/receive", "btrfs/sendstream", "certs", "mesh/core/control", "mesh/core/hook", "mesh/core/plan",
		"mesh/core/pools", "state", "stream", "stream/transfer", "stream/wire",
	},
	"mesh/text/say": {"btrfs/snapshot/nesting", "mesh/core/control"},
	"mesh/web": {
		"files/browse", "files/ondisk", "files/preview", "vault/s3",
		"mesh/alert", "mesh/api", "mesh/core/control", "mesh/text/say", "state", "state/task",
		"mesh/web/columns", "mesh/web/placemap", "mesh/web/remedy", "mesh/web/timeline",
		"vault/sftp",
	},
	"stream/gateway":             {"certs", "stream/transfer"},
	"mesh/core/platform":         {"certs", "mesh/core/control", "mesh/core/pools", "state"},
	"test/support/simtcp":        {},
	"stream":                     {"btrfs", "certs", "stream/gateway", "stream/transfer", "stream/wire"},
	"stream/transfer":            {"stream/wire"},
	"stream/wire":                {"btrfs", "certs"},
	"state":                      {"btrfs", "certs", "state/task"},
	"state/task":                 {},
	"certs":                      {},
	"mesh/core/fail":             {"mesh/core/control"},
	"internal/seq":               {},
	"internal/machine/rockstor":  {"internal/machine/mounts"},
	"mesh/core/input":            {"mesh/core/control", "mesh/core/plan", "state/task"},
	"mesh/core/setting":          {"mesh/core/control", "mesh/core/plan", "state/task"},
	"internal/parse":             {},
	"internal/ignore":            {},
	"btrfs/snapshot/inodes":      {},
	"btrfs/snapshot/readahead":   {},
	"internal/machine/mounts":    {},
	"internal/machine/blockdev":  {},
	"internal/machine/mkfs":      {},
	"internal/machine/openfiles": {},
	"internal/machine/caller":    {},
	"internal/machine/container": {"internal/machine/mounts"},
	"package/internal/image":     {},
	"internal/jitter":            {},
	"internal/stall":             {},
	"internal/throttle":          {},
	"internal/wallclock":         {},
	"internal/step":              {},
	"internal/shell":             {},
	"btrfs/snapshot/model":       {"btrfs"},
	"btrfs": {
		"btrfs/internal/alias", "btrfs/internal/delta", "btrfs/internal/memo", "btrfs/internal/property", "btrfs/sendstream",
		"internal/machine/mounts", "internal/scramble",
	},
	"btrfs/internal/alias":    {},
	"btrfs/internal/memo":     {},
	"btrfs/internal/property": {},
	"btrfs/snapshot/nesting":  {"btrfs"},
	"mesh/text/glossary":      {},
	"mesh/text/sharecount":    {"btrfs", "mesh/core/control"},
	"internal/scramble":       {},
	"files/preview":           {},
	"btrfs/filetree":          {"btrfs"},
	"files/foldersize":        {"btrfs"},
	"files/ondisk":            {"btrfs", "btrfs/receive", "certs", "vault/backend", "vault/format", "vault/repo"},
	"files/browse": {
		"btrfs", "btrfs/receive", "certs", "btrfs/filetree", "btrfs/snapshot/nesting", "mesh/core/control", "state/task",
		"internal/machine/mounts", "vault/format", "vault/repo", "vault/tree",
	},
	"btrfs/sendstream": {},
	"btrfs/digest":     {"btrfs", "btrfs/internal/property"},
	"btrfs/image":      {"internal/machine/mkfs"},
	"btrfs/receive":    {"btrfs", "btrfs/internal/alias", "btrfs/internal/decompress", "btrfs/internal/property", "btrfs/sendstream"},
	"test/support/btrfstest": {
		"btrfs", "btrfs/image", "btrfs/receive", "btrfs/sendstream", "internal/scramble", "test/support/testimage",
	},
	"test/bench": {
		"btrfs", "test/support/btrfstest", "btrfs/image", "btrfs/receive", "btrfs/sendstream", "mesh/core/control", "test/support/daemon", "test/support/shaper",
		"test/support/sftptest", "test/support/previewtest",
	},
	"test/drills":          {"btrfs/image", "test/support/daemon", "test/support/distro"},
	"test/support/journal": {},
	"test/support/shaper":  {},
	"test":                 {},

	"btrfs/internal/decompress": {"btrfs/sendstream"},
	"btrfs/internal/delta":      {"btrfs/internal/decompress", "btrfs/sendstream"},

	"mesh/web/columns":  {},
	"mesh/web/placemap": {},
	"mesh/web/remedy":   {"mesh/core/setting"},
	"mesh/web/timeline": {},

	"vault":                    {},
	"vault/backup":             {"btrfs", "btrfs/filetree", "vault/format", "vault/repo", "vault/tree"},
	"vault/backend":            {},
	"test/support/backendtest": {"vault/backend"},
	"vault/rest":               {"vault/backend"},
	"vault/sftp":               {"vault/backend"},
	"test/support/sftptest":    {"vault/sftp"},
	"vault/host":               {"vault/backend", "vault/rest"},
	"vault/format":             {},
	"vault/repo":               {"vault/backend", "vault/format"},
	"vault/s3":                 {"vault/backend"},
	"test/support/s3test":      {"vault/s3"},
	"vault/tree":               {"btrfs", "btrfs/sendstream", "btrfs/filetree", "vault/format", "vault/repo"},

	"vault/recoverykey": {},

	"test/support/previewtest": {},

	"test/support/chores":  {},
	"test/support/daemon":  {},
	"test/support/distro":  {"btrfs/image", "test/support/daemon"},
	"test/support/runner":  {"test/support/testimage", "test/support/testtier", "test/support/daemon"},
	"test/formats":         {},
	"test/support/manual":  {},
	"test/support/ptytest": {},

	"test/support/testtier":  {},
	"test/support/testimage": {"btrfs/image"},
	"test/support/ownersim": {
		"btrfs", "test/support/btrfstest", "test/support/testtier", "mesh/core/control",
		"vault/backend", "vault/format", "vault/recoverykey", "vault/repo", "vault/tree",
	},

	"cmd/btrmesh/internal/conf":   {"mesh/alert", "mesh/core/plan", "mesh/web"},
	"cmd/btrmesh/internal/unpack": {"btrfs", "btrfs/receive", "btrfs/sendstream"},
}

// fixtures build whole appliances for tests. Like tests, they may import any package. No line of layers
// names them, so only tests can import them.
var fixtures = []string{"test/support/treetest", "test/support/meshtest", "test/support/lab"}

// serviceOrder lists the packages in mesh/internal from the bottom up. Each may import
// those before it and the foundation. None may import mesh/api.
var serviceOrder = slices.Concat(
	inFolder("support", "event", "operation", "contact", "clock"),
	inFolder("facts", "lifecycle", "shares", "catalog", "coverage", "inventory", "sharetree", "loss", "incident", "health", "advice",
		"placement"),
	inFolder("facts", "effective"),
	inFolder("facts", "ignored"),
	inFolder("facts", "traffic", "progress"),
	inFolder("replication", "guard", "thinning", "vaultpool", "vaultjobs", "source", "target", "places"),
	inFolder("commands", "gateways", "hosting", "roster", "snapshots", "tasks", "policy", "pooladmin", "manifest"),
	inFolder("commands", "restore", "revert", "rollback", "recovery", "failover", "verify", "files", "space"),
	inFolder("commands", "convert", "newdisk", "tidy"),
	inFolder("text", "apiview", "warning", "doctor", "samba"),
	[]string{"services"},
)

func inFolder(folder string, names ...string) []string {
	for i, name := range names {
		names[i] = folder + "/" + name
	}
	return names
}

var foundation = []string{
	"btrfs", "btrfs/digest", "btrfs/receive", "btrfs/sendstream", "certs", "state", "state/task",
	"stream", "stream/transfer", "stream/wire", "files/browse", "btrfs/filetree", "internal/machine/mounts", "btrfs/snapshot/nesting",
	"mesh/core/control", "mesh/core/hook", "mesh/cluster/member", "mesh/cluster/peers", "mesh/core/plan", "mesh/core/pools", "mesh/core/runs",
	"vault/backend", "vault/backup", "vault/format", "vault/recoverykey", "vault/repo",
	"vault/s3", "vault/tree", "vault/rest", "vault/host", "stream/gateway", "files/ondisk",
	"files/foldersize", "internal/scramble", "vault/sftp",
}

// allowedImports returns the packages that a package may import, or false if no table lists it.
func allowedImports(name string) (allowed []string, known bool) {
	allowed, known = layers[name]
	var below []string
	if i := slices.Index(serviceOrder, strings.TrimPrefix(name, "mesh/internal/")); i >= 0 {
		allowed, known, below = foundation, true, serviceOrder[:i]
		if !returnsValues(name) {
			allowed = append(slices.Clone(allowed), "mesh/text/say")
		}
	} else if slices.Contains([]string{"mesh", "mesh/api", "mesh/api/metrics", "mesh/web"}, name) {
		below = serviceOrder
	}
	allowed = slices.Clone(allowed)
	for _, service := range below {
		allowed = append(allowed, "mesh/internal/"+service)
	}
	return allowed, known
}

// identifiers lists, for packages that may know another one by its identifiers
// only, the selectors they may use.
var identifiers = map[string]map[string][]string{
	"mesh/core/control": {
		"btrfs": {"UUID", "ParseUUID"},
		"certs": {"ID", "ParseID", "CheckName"},
	},
	"mesh/core/plan": {
		"btrfs": {"UUID", "ParseUUID"},
		"certs": {"ID", "ParseID"},
	},
	"stream":      {"btrfs": {"UUID", "ParseUUID"}},
	"stream/wire": {"btrfs": {"UUID", "ParseUUID"}},
	"state": {
		"btrfs": {"UUID", "ParseUUID", "SyncFS"},
		"certs": {"ID", "ParseID", "ProofKey", "ParseProofKey", "Equal", "ParseRecord", "Ruling", "Approved", "Kept"},
	},
}

// owners names, for each foreign module with one owner, the packages that may
// import it.
var owners = map[string][]string{
	"github.com/quic-go/quic-go":         {"stream"},
	"github.com/hashicorp/mdns":          {"mesh/cluster/discover"},
	"github.com/hashicorp/memberlist":    {"mesh/cluster/gossip"},
	"github.com/dgraph-io/badger/v4":     {"state"},
	"github.com/urfave/cli/v2":           {"cmd/btrmesh"},
	"github.com/cpuguy83/go-md2man/v2":   {"cmd/btrmesh"},
	"github.com/gabriel-vasile/mimetype": {"internal/scramble"},
	"golang.org/x/image":                 {"files/preview"},
	"github.com/pkg/sftp":                {"vault/sftp"},
	"github.com/minio/minio-go/v7":       {"vault/s3", "test/support/s3test"},
	"github.com/restic/chunker":          {"vault/format", "vault/repo", "vault/backup"},
	"golang.org/x/sys/unix": {
		"btrfs", "btrfs/digest", "btrfs/image", "btrfs/receive", "test/support/btrfstest", "btrfs/internal/delta", "btrfs/filetree",
		"cmd/btrmesh", "cmd/btrmesh/demo", "cmd/btrmesh/internal/unpack", "stream", "test/bench", "test/support/shaper",
		"vault/backend", "vault/repo", "test/support/ptytest", "btrfs/internal/alias", "files/foldersize",
		"internal/machine/blockdev", "btrfs/snapshot/readahead",
	},
}

type listed struct {
	ImportPath, Dir, Doc string
	Imports              []string
	GoFiles              []string
}

func (p listed) name() string { return strings.TrimPrefix(p.ImportPath, "btrmesh/") }

func packages(t *testing.T) []listed {
	t.Helper()
	cmd := exec.Command("go", "list", "-json=ImportPath,Dir,Doc,Imports,GoFiles", "./...")
	cmd.Dir = ".."
	var out, diag bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &diag
	if err := cmd.Run(); err != nil {
		t.Fatalf("go list: %v\n%s", err, diag.String())
	}
	var all []listed
	for dec := json.NewDecoder(&out); ; {
		var p listed
		err := dec.Decode(&p)
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatalf("go list: %v", err)
		}
		all = append(all, p)
	}
}

func TestLayers(t *testing.T) {
	for _, p := range packages(t) {
		if len(p.GoFiles) == 0 || slices.Contains(fixtures, p.name()) {
			continue
		}
		allowed, known := allowedImports(p.name())
		if !known {
			t.Errorf("package %s has no line in the layer table", p.name())
			continue
		}
		// Any package may use these.
		allowed = append(allowed, "internal/step", "internal/machine/openfiles", "internal/machine/blockdev",
			"internal/shell", "internal/parse", "btrfs/snapshot/model", "btrfs/snapshot/inodes", "internal/ignore",
			"btrfs/snapshot/readahead",
			"internal/jitter", "internal/wallclock", "internal/seq", "internal/stall", "internal/throttle",
			"mesh/text/glossary", "internal/machine/caller", "internal/machine/container", "internal/machine/rockstor")
		if slices.Contains(allowed, "mesh/core/control") {
			allowed = append(allowed, "mesh/core/fail", "mesh/core/input", "mesh/core/setting", "mesh/text/sharecount", "state/task")
		}
		if strings.HasPrefix(p.name(), "mesh") {
			allowed = append(allowed, "mesh/core/event")
		}
		for _, imp := range p.Imports {
			if ours, ok := strings.CutPrefix(imp, "btrmesh/"); ok && !slices.Contains(allowed, ours) {
				t.Errorf("%s imports %s, which is not below it", p.name(), ours)
			}
			checkOwner(t, p.name(), imp)
		}
		for of, selectors := range identifiers[p.name()] {
			checkSelectors(t, p, of, selectors)
		}
	}
}

func checkOwner(t *testing.T, pkg, imp string) {
	t.Helper()
	for module, by := range owners {
		if (imp == module || strings.HasPrefix(imp, module+"/")) && !slices.Contains(by, pkg) {
			t.Errorf("%s imports %s, which only %v may", pkg, imp, by)
		}
	}
}

// checkSelectors reports each identifier that p uses from the package named of, unless it is allowed.
func checkSelectors(t *testing.T, p listed, of string, allowed []string) {
	t.Helper()
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if x, ok := sel.X.(*ast.Ident); ok && x.Obj == nil && x.Name == of && imports(file, of) && !slices.Contains(allowed, sel.Sel.Name) {
				t.Errorf("%s/%s uses %s.%s; it may use only %v", p.name(), name, of, sel.Sel.Name, allowed)
			}
			return true
		})
	}
}

func imports(f *ast.File, pkg string) bool {
	return slices.ContainsFunc(f.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"btrmesh/`+pkg+`"` })
}

func TestPackageDocs(t *testing.T) {
	for _, p := range packages(t) {
		if p.Doc == "" && len(p.GoFiles) > 0 {
			t.Errorf("package %s has no comment", p.name())
		}
		if n := packageComments(t, p); n > 1 {
			t.Errorf("package %s has %d package comments; keep one", p.name(), n)
		}
	}
}

func packageComments(t *testing.T, p listed) int {
	t.Helper()
	n := 0
	for _, name := range p.GoFiles {
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.ParseComments|parser.PackageClauseOnly)
		if err != nil {
			t.Fatal(err)
		}
		if f.Doc != nil {
			n++
		}
	}
	return n
}
