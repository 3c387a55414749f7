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
	"cmd/btrmesh/demo": {"btrfs", "btrfs/image", "mesh/control", "mesh/say"},
	"cmd/btrmesh": {
		"cmd/btrmesh/demo", "cmd/btrmesh/internal/conf", "cmd/btrmesh/internal/unpack", "btrfs", "internal/machine/mounts",
		"btrfs/receive", "btrfs/sendstream", "certs", "mesh", "mesh/alert", "mesh/api", "mesh/control", "mesh/peers",
		"mesh/plan", "mesh/pools", "mesh/say", "internal/files/browse", "internal/vault/recoverykey", "stream", "stream/transfer", "stream/wire",
		"internal/files/ondisk",
		"internal/vault/sftp",
	},
	"mesh": {
		"btrfs", "btrfs/receive", "btrfs/sendstream", "certs", "mesh/alert", "mesh/api", "mesh/control",
		"mesh/discover", "mesh/gossip", "mesh/hook", "mesh/member", "mesh/metrics", "mesh/peers", "mesh/plan", "mesh/pools",
		"mesh/runs", "mesh/web", "internal/machine/platform", "state", "state/task", "stream", "stream/transfer", "stream/wire",
		"internal/files/browse", "internal/vault/recoverykey",
	},
	"mesh/alert": {"mesh/control", "mesh/plan", "state"},
	"mesh/api": {
		"btrfs", "btrfs/digest", "btrfs/receive", "certs", "internal/files/browse", "internal/snapshot/nesting", "mesh/alert", "mesh/control",
		"mesh/discover", "mesh/member", "mesh/peers", "mesh/plan", "mesh/pools", "mesh/runs", "mesh/say", "state",
		"stream", "stream/transfer", "stream/wire", "internal/vault/recoverykey", "internal/vault/repo", "internal/gateway",
		"internal/files/ondisk", "internal/files/filetree", "internal/files/foldersize",
		"internal/vault/sftp",
	},
	"mesh/control":  {"btrfs", "certs", "state/task"},
	"mesh/discover": {"certs"},
	"mesh/gossip":   {"certs"},
	"mesh/hook":     {},
	"mesh/metrics":  {"mesh/api", "mesh/control", "state", "state/task", "stream/wire"},
	"mesh/member":   {"certs", "state", "stream", "stream/transfer", "stream/wire"},
	"mesh/peers": {
		"certs", "mesh/control", "mesh/discover", "mesh/gossip", "mesh/member", "state", "stream", "internal/gateway",
		"stream/transfer", "stream/wire",
	},
	"mesh/plan": {"btrfs", "certs", "mesh/control"},
	"mesh/pools": {
		"btrfs", "btrfs/receive", "btrfs/sendstream", "certs", "mesh/control", "stream", "stream/transfer", "stream/wire",
		"internal/files/scramble",
	},
	"mesh/runs": {
		"btrfs", "btrfs/receive", "btrfs/sendstream", "certs", "mesh/control", "mesh/hook", "mesh/plan",
		"mesh/pools", "state", "stream", "stream/transfer", "stream/wire",
	},
	"mesh/say": {"internal/snapshot/nesting", "mesh/control"},
	"mesh/web": {
		"internal/files/browse", "internal/files/ondisk", "internal/files/preview", "internal/vault/s3",
		"mesh/alert", "mesh/api", "mesh/control", "mesh/say", "state", "state/task",
		"mesh/web/internal/columns", "mesh/web/internal/placemap", "mesh/web/internal/remedy", "mesh/web/internal/timeline",
		"internal/vault/sftp",
	},
	"internal/gateway":            {"certs", "stream/transfer"},
	"internal/machine/platform":   {"certs", "mesh/control", "mesh/pools", "state"},
	"internal/testkit/simtcp":     {},
	"stream":                      {"btrfs", "certs", "internal/gateway", "stream/transfer", "stream/wire"},
	"stream/transfer":             {"stream/wire"},
	"stream/wire":                 {"btrfs", "certs"},
	"state":                       {"btrfs", "certs", "state/task"},
	"state/task":                  {},
	"certs":                       {},
	"internal/text/fail":          {"mesh/control"},
	"internal/support/seq":        {},
	"internal/machine/rockstor":   {"internal/machine/mounts"},
	"internal/text/input":         {"mesh/control", "mesh/plan", "state/task"},
	"internal/text/setting":       {"mesh/control", "mesh/plan", "state/task"},
	"internal/text/parse":         {},
	"internal/snapshot/ignore":    {},
	"internal/snapshot/inodes":    {},
	"internal/snapshot/readahead": {},
	"internal/machine/mounts":     {},
	"internal/machine/blockdev":   {},
	"internal/machine/mkfs":       {},
	"internal/machine/openfiles":  {},
	"internal/machine/caller":     {},
	"internal/machine/container":  {"internal/machine/mounts"},
	"package/internal/image":      {},
	"internal/support/jitter":     {},
	"internal/support/stall":      {},
	"internal/support/throttle":   {},
	"internal/support/wallclock":  {},
	"internal/text/step":          {},
	"internal/text/shell":         {},
	"internal/snapshot/model":     {"btrfs"},
	"btrfs": {
		"btrfs/internal/alias", "btrfs/internal/delta", "btrfs/internal/memo", "btrfs/internal/property", "btrfs/sendstream",
		"internal/machine/mounts", "internal/files/scramble",
	},
	"btrfs/internal/alias":      {},
	"btrfs/internal/memo":       {},
	"btrfs/internal/property":   {},
	"internal/snapshot/nesting": {"btrfs"},
	"internal/text/glossary":    {},
	"internal/text/sharecount":  {"btrfs", "mesh/control"},
	"internal/files/scramble":   {},
	"internal/files/preview":    {},
	"internal/files/filetree":   {"btrfs"},
	"internal/files/foldersize": {"btrfs"},
	"internal/files/ondisk":     {"btrfs", "btrfs/receive", "certs", "internal/vault/backend", "internal/vault/format", "internal/vault/repo"},
	"internal/files/browse": {
		"btrfs", "btrfs/receive", "certs", "internal/files/filetree", "internal/snapshot/nesting", "mesh/control", "state/task",
		"internal/machine/mounts", "internal/vault/format", "internal/vault/repo", "internal/vault/tree",
	},
	"btrfs/sendstream": {},
	"btrfs/digest":     {"btrfs", "btrfs/internal/property"},
	"btrfs/image":      {"internal/machine/mkfs"},
	"btrfs/receive":    {"btrfs", "btrfs/internal/alias", "btrfs/internal/decompress", "btrfs/internal/property", "btrfs/sendstream"},
	"btrfs/btrfstest": {
		"btrfs", "btrfs/image", "btrfs/receive", "btrfs/sendstream", "internal/files/scramble", "internal/testkit/testimage",
	},
	"test/bench": {
		"btrfs", "btrfs/btrfstest", "btrfs/image", "btrfs/receive", "btrfs/sendstream", "mesh/control", "test/internal/daemon", "test/shaper",
		"internal/vault/sftp/sftptest", "internal/files/preview/previewtest",
	},
	"test/drills":  {"btrfs/image", "test/internal/daemon", "test/internal/distro"},
	"test/journal": {},
	"test/shaper":  {},
	"test":         {},

	"btrfs/internal/decompress": {"btrfs/sendstream"},
	"btrfs/internal/delta":      {"btrfs/internal/decompress", "btrfs/sendstream"},

	"mesh/web/internal/columns":  {},
	"mesh/web/internal/placemap": {},
	"mesh/web/internal/remedy":   {"internal/text/setting"},
	"mesh/web/internal/timeline": {},

	"internal/vault":                     {},
	"internal/vault/backup":              {"btrfs", "internal/files/filetree", "internal/vault/format", "internal/vault/repo", "internal/vault/tree"},
	"internal/vault/backend":             {},
	"internal/vault/backend/backendtest": {"internal/vault/backend"},
	"internal/vault/rest":                {"internal/vault/backend"},
	"internal/vault/sftp":                {"internal/vault/backend"},
	"internal/vault/sftp/sftptest":       {"internal/vault/sftp"},
	"internal/vault/host":                {"internal/vault/backend", "internal/vault/rest"},
	"internal/vault/format":              {},
	"internal/vault/repo":                {"internal/vault/backend", "internal/vault/format"},
	"internal/vault/s3":                  {"internal/vault/backend"},
	"internal/vault/s3/s3test":           {"internal/vault/s3"},
	"internal/vault/tree":                {"btrfs", "btrfs/sendstream", "internal/files/filetree", "internal/vault/format", "internal/vault/repo"},

	"internal/vault/recoverykey": {},

	"internal/files/preview/previewtest": {},

	"test/internal/chores":     {},
	"test/internal/daemon":     {},
	"test/internal/distro":     {"btrfs/image", "test/internal/daemon"},
	"test/internal/runner":     {"internal/testkit/testimage", "internal/testkit/testtier", "test/internal/daemon"},
	"test/internal/formats":    {},
	"test/internal/manual":     {},
	"internal/testkit/ptytest": {},

	"internal/testkit/testtier":  {},
	"internal/testkit/testimage": {"btrfs/image"},
	"test/internal/ownersim": {
		"btrfs", "btrfs/btrfstest", "internal/testkit/testtier", "mesh/control",
		"internal/vault/backend", "internal/vault/format", "internal/vault/recoverykey", "internal/vault/repo", "internal/vault/tree",
	},

	"cmd/btrmesh/internal/conf":   {"mesh/alert", "mesh/plan", "mesh/web"},
	"cmd/btrmesh/internal/unpack": {"btrfs", "btrfs/receive", "btrfs/sendstream"},
}

// fixtures build whole appliances for tests. Like tests, they may import any package. No line of layers
// names them, so only tests can import them.
var fixtures = []string{"mesh/internal/facts/sharetree/treetest", "internal/testkit/meshtest", "test/internal/lab"}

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
	"stream", "stream/transfer", "stream/wire", "internal/files/browse", "internal/files/filetree", "internal/machine/mounts", "internal/snapshot/nesting",
	"mesh/control", "mesh/hook", "mesh/member", "mesh/peers", "mesh/plan", "mesh/pools", "mesh/runs",
	"internal/vault/backend", "internal/vault/backup", "internal/vault/format", "internal/vault/recoverykey", "internal/vault/repo",
	"internal/vault/s3", "internal/vault/tree", "internal/vault/rest", "internal/vault/host", "internal/gateway", "internal/files/ondisk",
	"internal/files/foldersize", "internal/files/scramble", "internal/vault/sftp",
}

// allowedImports returns the packages that a package may import, or false if no table lists it.
func allowedImports(name string) (allowed []string, known bool) {
	allowed, known = layers[name]
	var below []string
	if i := slices.Index(serviceOrder, strings.TrimPrefix(name, "mesh/internal/")); i >= 0 {
		allowed, known, below = foundation, true, serviceOrder[:i]
		if !returnsValues(name) {
			allowed = append(slices.Clone(allowed), "mesh/say")
		}
	} else if slices.Contains([]string{"mesh", "mesh/api", "mesh/metrics", "mesh/web"}, name) {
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
	"mesh/control": {
		"btrfs": {"UUID", "ParseUUID"},
		"certs": {"ID", "ParseID", "CheckName"},
	},
	"mesh/plan": {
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
	"github.com/hashicorp/mdns":          {"mesh/discover"},
	"github.com/hashicorp/memberlist":    {"mesh/gossip"},
	"github.com/dgraph-io/badger/v4":     {"state"},
	"github.com/urfave/cli/v2":           {"cmd/btrmesh"},
	"github.com/cpuguy83/go-md2man/v2":   {"cmd/btrmesh"},
	"github.com/gabriel-vasile/mimetype": {"internal/files/scramble"},
	"golang.org/x/image":                 {"internal/files/preview"},
	"github.com/pkg/sftp":                {"internal/vault/sftp"},
	"github.com/minio/minio-go/v7":       {"internal/vault/s3", "internal/vault/s3/s3test"},
	"github.com/restic/chunker":          {"internal/vault/format", "internal/vault/repo", "internal/vault/backup"},
	"golang.org/x/sys/unix": {
		"btrfs", "btrfs/digest", "btrfs/image", "btrfs/receive", "btrfs/btrfstest", "btrfs/internal/delta", "internal/files/filetree",
		"cmd/btrmesh", "cmd/btrmesh/demo", "cmd/btrmesh/internal/unpack", "stream", "test/bench", "test/shaper",
		"internal/vault/backend", "internal/vault/repo", "internal/testkit/ptytest", "btrfs/internal/alias", "internal/files/foldersize",
		"internal/machine/blockdev", "internal/snapshot/readahead",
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
		allowed = append(allowed, "internal/text/step", "internal/machine/openfiles", "internal/machine/blockdev",
			"internal/text/shell", "internal/text/parse", "internal/snapshot/model", "internal/snapshot/inodes", "internal/snapshot/ignore",
			"internal/snapshot/readahead",
			"internal/support/jitter", "internal/support/wallclock", "internal/support/seq", "internal/support/stall", "internal/support/throttle",
			"internal/text/glossary", "internal/machine/caller", "internal/machine/container", "internal/machine/rockstor")
		if slices.Contains(allowed, "mesh/control") {
			allowed = append(allowed, "internal/text/fail", "internal/text/input", "internal/text/setting", "internal/text/sharecount", "state/task")
		}
		if strings.HasPrefix(p.name(), "mesh") {
			allowed = append(allowed, "mesh/internal/support/event")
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
