package parley

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
)

// docs/use/session-tokens.md states the format and the rules, which all libraries share.
const (
	// DefaultTokenSize is a size for [Session.Token], in characters, that suits a cookie.
	DefaultTokenSize = 2048

	maxTokenSize        = 16384
	maxSessionKeys      = 1024
	maxContextsOfKey    = 64
	maxContextsInToken  = 16
	idBytes, sealBytes  = 8, 17
	tokenFormat         = 1
	envelopeFormat      = 5
	tokenChecksumLength = 4
)

var base64URL = base64.RawURLEncoding

// An entry has the contexts of one key, the oldest first.
type entry struct {
	id       string
	contexts []Context
}

// tokens has the entries of a session, the most recently used last.
type tokens []entry

func keyID(keyspace, key string) string {
	sum := sha256.Sum256([]byte(keyspace + "\x00" + key))
	return string(sum[:idBytes])
}

func (c Context) bytes() []byte {
	if c == NoContext {
		return nil
	}
	bytes, _ := base64URL.DecodeString(string(c))
	return bytes
}

// inner unwraps the context of a CRDT from what only a delete needs. It is empty for NoContext.
func (c Context) inner() Context {
	bytes := c.bytes()
	if len(bytes) > 5 && bytes[0] == envelopeFormat {
		if size := binary.LittleEndian.Uint32(bytes[1:]); uint64(size) <= uint64(len(bytes)-5) {
			bytes = bytes[5 : 5+size]
		}
	}
	return Context(base64URL.EncodeToString(bytes))
}

// stamp is 0 unless the last writer wins.
func (c Context) stamp() uint64 {
	b := c.bytes()
	if len(b) < sealBytes+9 || b[0] != 1 && b[0] != 2 || b[sealBytes] != 2 && b[sealBytes] != 3 {
		return 0
	}
	return binary.LittleEndian.Uint64(b[sealBytes+1:])
}

// latestStamped returns the context with the greatest stamp, or nil if none has one.
func latestStamped(contexts []Context) (latest []Context) {
	for _, one := range contexts {
		if stamp := one.stamp(); stamp > 0 && (latest == nil || stamp >= latest[0].stamp()) {
			latest = []Context{one}
		}
	}
	return latest
}

// find returns the place and contexts of a key, or the end. The contexts are never changed in place.
func (t tokens) find(id string) (int, []Context) {
	for i, held := range slices.Backward(t) {
		if held.id == id {
			return i, held.contexts
		}
	}
	return len(t), nil
}

// replace drops what was used, and adds a context unless that is empty.
func (t *tokens) replace(id string, used []Context, added Context) {
	added = added.inner()
	dropped, stamp := map[Context]bool{added: true}, added.stamp()
	for _, one := range used {
		dropped[one.inner()] = true
	}
	place, held := t.find(id)
	if held != nil {
		*t = slices.Delete(*t, place, place+1)
	}
	var kept []Context
	for _, one := range held {
		if older := one.stamp(); !dropped[one] && (older == 0 || older >= stamp) {
			kept = append(kept, one)
		}
	}
	if added != "" {
		kept = append(kept, added)
	}
	if len(kept) > maxContextsOfKey {
		kept = kept[1:]
	}
	if kept != nil {
		*t = append(*t, entry{id, kept})
	}
	if len(*t) > maxSessionKeys {
		*t = (*t)[1:]
	}
}

func tokenText(body []byte) string {
	sum := sha256.Sum256(body)
	return base64URL.EncodeToString(append(slices.Clip(body), sum[:tokenChecksumLength]...))
}

// text returns the most recently used keys that fit into maxSize characters.
func (t tokens) text(maxSize int) string {
	maxSize = min(maxSize, maxTokenSize)
	var body []byte
	for _, held := range slices.Backward(t) {
		part := append([]byte(held.id), byte(len(held.contexts)))
		for _, one := range held.contexts {
			bytes := one.bytes()
			part = append(binary.LittleEndian.AppendUint16(part, uint16(len(bytes))), bytes...)
		}
		if len(held.contexts) <= maxContextsInToken && 1+len(part)+len(body)+tokenChecksumLength <= maxSize*3/4 {
			body = append(part, body...)
		}
	}
	if body == nil {
		return ""
	}
	return tokenText(append([]byte{tokenFormat}, body...))
}

// parseToken returns false for anything that text has not made.
func parseToken(text string) (t tokens, ok bool) {
	if text = strings.Trim(text, " \t\r\n\""); text == "" || len(text) > maxTokenSize {
		return nil, text == ""
	}
	body, _ := base64URL.DecodeString(text)
	end := len(body) - tokenChecksumLength
	if end < 1 || body[0] != tokenFormat || tokenText(body[:end]) != text {
		return nil, false
	}
	for rest := body[1:end]; len(rest) > 0; {
		if len(rest) <= idBytes || rest[idBytes] == 0 || rest[idBytes] > maxContextsInToken {
			return nil, false
		}
		id, count := string(rest[:idBytes]), rest[idBytes]
		for rest = rest[idBytes+1:]; count > 0; count-- {
			if len(rest) < 2 {
				return nil, false
			}
			size := int(binary.LittleEndian.Uint16(rest))
			if rest = rest[2:]; size <= sealBytes || size > len(rest) || rest[0] == envelopeFormat {
				return nil, false
			}
			t.replace(id, nil, Context(base64URL.EncodeToString(rest[:size])))
			rest = rest[size:]
		}
	}
	return t, true
}
