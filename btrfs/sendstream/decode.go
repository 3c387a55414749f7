package sendstream

import "encoding/binary"

// Rules for command types and their attributes.
const (
	ruleUnknownCommand = "command not part of this stream version"
	ruleTruncatedAttr  = "attribute exceeds its command"
	ruleUnexpectedAttr = "unexpected attribute"
	ruleDuplicateAttr  = "attribute appears twice"
	ruleAttrSize       = "attribute of the wrong size"
	ruleMissing        = "attribute missing"
)

// decode fills c from a command's payload and validates it. c.Type must already be set.
func (c *Command) decode(payload []byte, version uint32) error {
	if !c.Type.known() || version < layouts[c.Type].version {
		return ruleError(ruleUnknownCommand)
	}
	l := &layouts[c.Type]
	allowed, seen := l.allowed(version), attrSet(0)
	for len(payload) > 0 {
		a, value, rest, err := cutAttr(payload, version)
		if err != nil {
			return err
		}
		switch {
		case !allowed.has(a):
			return ruleErrorf(ruleUnexpectedAttr, "%v", a)
		case seen.has(a):
			return ruleErrorf(ruleDuplicateAttr, "%v", a)
		case !c.setField(a, value):
			return ruleErrorf(ruleAttrSize, "%v has %d bytes", a, len(value))
		}
		seen |= setOf(a)
		payload = rest
	}
	if missing := l.required() &^ seen; missing != 0 {
		return ruleErrorf(ruleMissing, "%v", missing.first())
	}
	return l.check(c)
}

// cutAttr splits the first attribute off a payload. In version 2, the data attribute
// has no length field and extends to the end of the payload.
func cutAttr(payload []byte, version uint32) (a Attr, value, rest []byte, err error) {
	if len(payload) < 2 {
		return 0, nil, nil, ruleErrorf(ruleTruncatedAttr, "%d bytes left", len(payload))
	}
	a = Attr(binary.LittleEndian.Uint16(payload))
	if a == AttrData && version >= 2 {
		return a, payload[2:], nil, nil
	}
	if len(payload) < 4 {
		return 0, nil, nil, ruleErrorf(ruleTruncatedAttr, "%v without a length", a)
	}
	size := int(binary.LittleEndian.Uint16(payload[2:]))
	rest = payload[4:]
	if size > len(rest) {
		return 0, nil, nil, ruleErrorf(ruleTruncatedAttr, "%v of %d bytes, %d left", a, size, len(rest))
	}
	return a, rest[:size], rest[size:], nil
}
