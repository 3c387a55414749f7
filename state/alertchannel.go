package state

// AlertChannelVersion is the format of the AlertChannel values that this release writes.
const AlertChannelVersion = 1

// AlertChannel is a destination for alerts that was added by a command. URL, Server and Password are secret.
// Like an AlertDelivery, it is stored under the appliance's kind and shares no field number with Appliance.
type AlertChannel struct {
	Version  uint32 `cbor:"120,keyasint,omitzero"`
	Name     string `cbor:"121,keyasint,omitzero"`
	Kind     string `cbor:"122,keyasint,omitzero"` // a key of [alerts] in the configuration file, such as ntfy
	URL      string `cbor:"123,keyasint,omitzero"`
	Mail     string `cbor:"124,keyasint,omitzero"` // recipients
	Server   string `cbor:"125,keyasint,omitzero"`
	Password string `cbor:"126,keyasint,omitzero"`
	From     string `cbor:"127,keyasint,omitzero"`
}

// channelPart follows kindAppliance in the key of an AlertChannel.
const channelPart = 0x02

func channelPrefix() []byte { return []byte{kindAppliance, channelPart} }

// AlertChannels returns all channels, sorted by name. See [Tx] for corrupt entries.
func (tx *Tx) AlertChannels() ([]AlertChannel, error) { return list[AlertChannel](tx, channelPrefix()) }

// PutAlertChannel adds or replaces a channel.
func (tx *Tx) PutAlertChannel(c AlertChannel) error {
	return tx.put(c, kindAppliance, []byte{channelPart}, []byte(c.Name))
}

// DeleteAlertChannel deletes a channel if it exists.
func (tx *Tx) DeleteAlertChannel(name string) error {
	return tx.drop(keyOf(kindAppliance, []byte{channelPart}, []byte(name)))
}
