package tree

import "bytes"

// Release 1.0.0 stored the fields of the generic attribute in the node itself, where restic drops them.
const (
	memberPrefix  = "btrmesh_"
	rawNameMember = "btrmesh_name" // of an extended attribute whose name is not UTF-8
)

// scanOtherMember reads a member of a node that restic does not define.
func (f *nodeFields) scanOtherMember(s *scanner, key []byte) {
	if field, isOurs := bytes.CutPrefix(key, []byte(memberPrefix)); isOurs {
		f.scanExtension(s, field)
	} else {
		s.skip()
	}
}
