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

// layers lists the folders from the top down. A package may import its own folder and those below it.
var layers = []string{
	"test",
	"package",
	"cmd/btrmesh",
	"mesh",
	"mesh/web",
	"mesh/api",
	"mesh/text",
	"mesh/commands",
	"mesh/replication",
	"mesh/facts",
	"mesh/alert",
	"mesh/cluster",
	"mesh/core",
	"files",
	"vault",
	"stream",
	"state",
	"btrfs",
	"certs",
	"internal",
}

// layerOf returns the position of a package's folder in layers, or -1. The layer "mesh" has only that package.
func layerOf(pkg string) int {
	return slices.IndexFunc(layers, func(folder string) bool {
		return pkg == folder || folder != "mesh" && isInFolder(pkg, folder)
	})
}

func isInFolder(pkg string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return strings.HasPrefix(pkg+"/", folder+"/") })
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
		"btrfs": {"UUID", "ParseUUID", "SyncFS", "HeadroomAt"},
		"certs": {
			"ID", "ParseID", "ProofKey", "ParseProofKey", "Equal", "ParseRecord", "Ruling", "Approved", "Kept", "Ownership",
			"MeshID", "NewRecordSet", "Rulings", "Fold", // a migration lists the members
		},
	},
}

// owners confines each of these libraries to the folders that wrap it. Test support may use all of them.
var owners = map[string][]string{
	"github.com/quic-go/quic-go":         {"stream"},
	"github.com/google/renameio/v2":      {"internal/durable"},
	"github.com/hashicorp/mdns":          {"mesh/cluster/discover"},
	"github.com/hashicorp/memberlist":    {"mesh/cluster/gossip"},
	"github.com/dgraph-io/badger/v4":     {"state"},
	"github.com/urfave/cli/v2":           {"cmd/btrmesh"},
	"github.com/cpuguy83/go-md2man/v2":   {"cmd/btrmesh"},
	"github.com/gabriel-vasile/mimetype": {"internal/scramble"},
	"github.com/bep/imagemeta":           {"files/preview"},
	"golang.org/x/image":                 {"files/preview"},
	"github.com/pkg/sftp":                {"vault/sftp"},
	"github.com/minio/minio-go/v7":       {"vault/s3"},
	"github.com/restic/chunker":          {"vault/format", "vault/repo", "vault/backup"},
	"golang.org/x/sys/unix": {
		"btrfs", "cmd/btrmesh", "stream", "vault/backend", "vault/repo", "files/foldersize", "internal/machine/blockdev",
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
		layer := layerOf(p.name())
		if layer < 0 {
			t.Errorf("package %s is in none of the layers", p.name())
			continue
		}
		for _, imp := range p.Imports {
			if ours, ok := strings.CutPrefix(imp, "btrmesh/"); ok && layerOf(ours) < layer {
				t.Errorf("%s imports %s, which is above it", p.name(), ours)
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
	for module, folders := range owners {
		if isInFolder(imp, module) && !isInFolder(pkg, folders...) && !isInFolder(pkg, "test") {
			t.Errorf("%s imports %s, which only %v may", pkg, imp, folders)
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
