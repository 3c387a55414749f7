package s3

import "testing"

func TestParseSections_Separators(t *testing.T) {
	for _, text := range []string{
		"Access key ID;Secret access key\r\nid;a,b\r\n",
		"\"Access key ID\";\"Secret access key\"\n\"id\";\"a,b\"",
		"Access key ID\tSecret access key\tLink\nid\ta,b\t\n",
		"sep=;\r\nAccess key ID;Secret access key\r\nid;a,b\r\n",
		"; a comment, not a heading\naccess_key_id\t= id\nsecret_access_key = a,b\n",
	} {
		sections, err := parseSections(text)
		if got := sections[defaultSection]; err != nil || got["accesskeyid"].value != "id" || got["secretaccesskey"].value != "a,b" {
			t.Errorf("%q has %v: %v", text, got, err)
		}
	}
}
