package state

import "time"

// WebVersion is the format of the Web values that this release writes.
const WebVersion = 1

// Web is what the web UI remembers across restarts. Like an AlertChannel, it is stored under the
// appliance's kind and shares no field number with Appliance.
type Web struct {
	Version  uint32       `cbor:"190,keyasint,omitzero"`
	Sessions []WebSession `cbor:"191,keyasint,omitzero"`
	Jobs     []WebJob     `cbor:"192,keyasint,omitzero"`
}

// WebSession is a browser that is logged in.
type WebSession struct {
	Hash [32]byte  `cbor:"1,keyasint,omitzero"` // SHA-256 of its cookie
	Name string    `cbor:"2,keyasint,omitzero"`
	Used time.Time `cbor:"3,keyasint,omitzero"`
}

// WebJob is an action that has begun and not ended.
type WebJob struct {
	ID    string `cbor:"1,keyasint,omitzero"`
	Title string `cbor:"2,keyasint,omitzero"`
	Form  string `cbor:"3,keyasint,omitzero"` // URL of the form that repeats it

	Started time.Time `cbor:"4,keyasint,omitzero"`
}

// webPart follows kindAppliance in the key of the Web value.
const webPart = 0x10

func webKey() []byte { return []byte{kindAppliance, webPart} }

// Web returns the stored state of the web UI, or the zero value.
func (tx *Tx) Web() (Web, error) {
	found, err := list[Web](tx, webKey())
	if len(found) == 0 {
		return Web{}, err
	}
	return found[0], err
}

// ChangeWeb updates the stored state of the web UI.
func (tx *Tx) ChangeWeb(change func(*Web)) error {
	w, err := tx.Web()
	if err != nil {
		return err
	}
	change(&w)
	w.Version = WebVersion
	return tx.put(w, kindAppliance, []byte{webPart})
}
