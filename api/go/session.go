package parley

import (
	"net/http"
	"sync"
)

const maxSent = 4 // the contexts that one request takes

// Session makes calls that never silently see an older state of a key than the session has written
// or read. If no replica is fresh enough, the result is degraded. If one that may be is out of
// reach, the call fails with [ErrUnavailable], unless [OrLevel] allows a degraded result.
//
// Goroutines may share a session, and each call builds on those that had ended when it began. It
// holds the last 1,024 keys that it has used.
type Session struct {
	Keys
	mutex                   sync.Mutex
	tokens                  tokens
	hasBadToken, isDegraded bool
}

// Session returns a session in the client's keyspace, which continues the one that has made the
// token, in any library. The token may be empty, or whatever a browser sends. It sends nothing.
func (db *Client) Session(token string) *Session {
	held, ok := parseToken(token)
	s := &Session{Keys: db.Keys, tokens: held, hasBadToken: !ok}
	s.session = s
	return s
}

// Keyspace returns the calls of this session for another keyspace.
func (s *Session) Keyspace(name string) *Keys { return &Keys{s.cluster, name, s} }

// Token returns the session as text that is safe in a cookie, and empty while it holds no key. The
// least recently used keys are left out beyond maxSize characters, or beyond 16,384.
func (s *Session) Token(maxSize int) string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.tokens.text(maxSize)
}

// TokenHolds tells whether Token(maxSize) has all that the session holds of a key.
func (s *Session) TokenHolds(keyspace, key string, maxSize int) bool {
	exported, _ := parseToken(s.Token(maxSize))
	_, contexts := exported.find(keyID(keyspace, key))
	return contexts != nil || s.held(keyID(keyspace, key)) == nil
}

// HasBadToken tells whether the token was malformed, so that the session began empty, or whether
// the cluster has refused one of its contexts, as it does after a truncation.
func (s *Session) HasBadToken() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.hasBadToken
}

// Degraded tells whether any result of this session has been degraded.
func (s *Session) Degraded() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.isDegraded
}

func (s *Session) held(id string) []Context {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	_, contexts := s.tokens.find(id)
	return contexts
}

func (s *Session) replace(id string, used []Context, result Info) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.tokens.replace(id, used, result.Context)
	s.isDegraded = s.isDegraded || result.Degraded
}

// noteRead notes the answer of a call that has read the key with the contexts `sent`.
func (s *Session) noteRead(id string, sent []Context, result Info) {
	if result.Partial || result.Context.inner() == "" && !result.Degraded {
		sent = nil
	}
	s.replace(id, sent, result)
}

// A step makes the requests of a call, so that they see no older state than the contexts.
type step func(atLeast []Context) (*answer, *Error)

// These say whether the context of an answer stands in for those that were sent.
const coversSent, keepsSent = true, false

// afterSession runs a step that reads the key, and may write it.
func (c *call) afterSession(covers bool, do step) (*answer, *Error) {
	if c.session == nil {
		return do(c.atLeast)
	}
	return c.inSession(func(id string) (*answer, *Error) {
		sent, marks, e := c.combine(id, c.orLevel, false)
		if e != nil {
			return nil, e
		}
		a, e := do(sent)
		if e == nil {
			if !covers {
				sent = nil
			}
			c.session.noteRead(id, sent, a.Info)
			a.addMarks(marks)
		}
		return a, e
	})
}

// writeInSession runs a step that writes without a read, and whose answer covers `replaced`.
func (c *call) writeInSession(replaced []Context, do step) (*answer, *Error) {
	if c.session == nil {
		return do(c.atLeast)
	}
	return c.inSession(func(id string) (*answer, *Error) {
		a, e := do(c.session.held(id))
		if e == nil {
			c.session.replace(id, replaced, a.Info)
		}
		return a, e
	})
}

// inSession repeats a try without those contexts that the cluster refuses.
func (c *call) inSession(try func(id string) (*answer, *Error)) (*answer, *Error) {
	s, id := c.session, keyID(c.keyspace, c.key)
	for hasDropped := false; ; hasDropped = true {
		held := s.held(id)
		a, e := try(id)
		switch {
		case e == nil:
			// A node that has missed a truncation refuses the newer context, so its answer may be old.
			if a.Degraded = a.Degraded || hasDropped; a.Degraded {
				s.replace(id, nil, Info{Degraded: true})
			} else {
				c.combine(id, "", true) // This only keeps the token small, or else the next call does.
			}
			return a, nil
		case e.Outcome == Unknown && e.Receipt != nil:
			s.replace(id, nil, e.Receipt.Info) // Later calls see the write wherever it has arrived.
		case e.Outcome == NotWritten && e.Code == "bad_context" && c.dropRefused(id, held):
			continue
		}
		return nil, e
	}
}

// combine reads until the key has no more contexts than a request takes, and returns them.
func (c *call) combine(id string, orLevel Level, isTidying bool) (contexts []Context, marks Info, e *Error) {
	for contexts = c.session.held(id); len(contexts) > maxSent; {
		rest := len(contexts) - maxSent
		sent := contexts[rest:]
		seen, e := c.readAtOne(sent, orLevel)
		if e != nil || seen.Degraded && isTidying { // The mark is for the next call to report.
			return nil, marks, e
		}
		if marks.addMarks(seen.Info); !seen.Partial {
			c.session.noteRead(id, sent, seen.Info)
		}
		if contexts = contexts[:rest:rest]; seen.Context.inner() != "" {
			contexts = append(contexts, seen.Context)
		}
	}
	return contexts, marks, nil
}

// dropRefused returns whether the cluster has refused any of the contexts. The others stay.
func (c *call) dropRefused(id string, contexts []Context) bool {
	var refused []Context
	for _, one := range contexts {
		if _, e := c.readAtOne([]Context{one}, One); e != nil && e.Code == "bad_context" {
			refused = append(refused, one)
		}
	}
	c.session.replace(id, refused, Info{})
	c.session.mutex.Lock()
	defer c.session.mutex.Unlock()
	c.session.hasBadToken = c.session.hasBadToken || refused != nil
	return refused != nil
}

func (c *call) readAtOne(atLeast []Context, orLevel Level) (*answer, *Error) {
	return c.send(&request{
		kind: reading, method: http.MethodGet, path: "/v1/" + escape(c.keyspace) + "/" + escape(c.key),
		query: "&level=one&format=json" + parameter("or", orLevel), atLeast: joinContexts(atLeast), timeoutName: "timeout",
	})
}
